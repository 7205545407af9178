# gRPC's C core, for the server and the tests: the target coord_grpc, and coord_carry_grpc(TARGET).
find_path(GRPC_INCLUDE_DIR grpc/grpc.h REQUIRED)
# The libraries must be those beside the headers, if a machine has two versions.
cmake_path(GET GRPC_INCLUDE_DIR PARENT_PATH grpc_prefix)
find_library(GRPC_LIBRARY grpc HINTS ${grpc_prefix} PATH_SUFFIXES lib REQUIRED)
cmake_path(GET GRPC_LIBRARY PARENT_PATH grpc_folder)
find_library(GPR_LIBRARY gpr PATHS ${grpc_folder} NO_DEFAULT_PATH REQUIRED)
mark_as_advanced(GRPC_INCLUDE_DIR GRPC_LIBRARY GPR_LIBRARY)

# Core is two libraries that need fifty others. The server carries all of them in
# itself (coord_carry_grpc): it starts in a third of the time, and gRPC need not be installed
# where it runs. Whatever else is linked takes the shared ones.
if(COORD_SANITIZE OR NOT PROJECT_IS_TOP_LEVEL)
    set(carry_grpc_default OFF) # the thread sanitizer must be able to tell core from us
else()
    set(carry_grpc_default AUTO)
endif()
set(COORD_CARRY_GRPC ${carry_grpc_default} CACHE STRING
    "Link gRPC's core into the server: ON, OFF, or AUTO for wherever that works")

# Each of the next three functions sets `obstacle` to the reason why gRPC cannot be carried.

# Sets `carried` to the libraries to link.
function(coord_find_archives)
    # This check comes first, because pkgconf 1.8 needs minutes for the dependencies of a new Abseil.
    if(NOT EXISTS ${grpc_folder}/libgrpc.a)
        set(obstacle "${grpc_folder} has no libgrpc.a" PARENT_SCOPE)
        return()
    endif()
    # RE2 needs parts of Abseil that gRPC's own list lacks.
    # Each call of pkg-config takes seconds for these lists, and pkg_check_modules makes a dozen.
    list(TRANSFORM CMAKE_PREFIX_PATH APPEND /lib/pkgconfig OUTPUT_VARIABLE folders)
    string(JOIN : folders $ENV{PKG_CONFIG_PATH} ${grpc_folder}/pkgconfig ${folders})
    execute_process(COMMAND ${CMAKE_COMMAND} -E env PKG_CONFIG_PATH=${folders}
            ${PKG_CONFIG_EXECUTABLE} --static --libs-only-l grpc re2
        OUTPUT_VARIABLE flags RESULT_VARIABLE status ERROR_QUIET)
    if(NOT status EQUAL 0)
        set(obstacle "pkg-config does not know grpc or re2" PARENT_SCOPE)
        return()
    endif()
    separate_arguments(names UNIX_COMMAND "${flags}")
    list(TRANSFORM names REPLACE "^-l" "")
    list(REMOVE_DUPLICATES names)
    foreach(name ${names})
        if(name MATCHES "^(grpc|gpr|upb|re2|address_sorting|absl_.*)$")
            find_library(COORD_ARCHIVE_${name} lib${name}.a HINTS ${grpc_folder})
            mark_as_advanced(COORD_ARCHIVE_${name})
            if(NOT COORD_ARCHIVE_${name})
                set(obstacle "there is no lib${name}.a" PARENT_SCOPE)
            endif()
            list(APPEND archives ${COORD_ARCHIVE_${name}})
        else()
            # These stay shared, so that the system mends them. The list also names what their own
            # archives would need, such as zstd for OpenSSL; that may be missing.
            unset(shared)
            find_library(shared ${name} HINTS ${grpc_folder} NO_CACHE)
            if(shared)
                list(APPEND others ${shared})
            endif()
        endif()
    endforeach()
    set(carried -Wl,--start-group ${archives} -Wl,--end-group ${others}
        -Wl,-Bstatic -lstdc++ -Wl,-Bdynamic m -static-libgcc PARENT_SCOPE)
endfunction()

# A carried gRPC is tuned through C++ functions that are not public (docs/internals/tuning.md). This sets
# `variable` to the mangled name in `archive` that matches.
function(coord_find_function variable archive name pattern)
    execute_process(COMMAND ${CMAKE_NM} --defined-only --extern-only ${archive}
        OUTPUT_VARIABLE symbols ERROR_QUIET)
    if(symbols MATCHES " T (${pattern})\n")
        set(${variable} ${CMAKE_MATCH_1} PARENT_SCOPE)
    else()
        set(obstacle "${archive} has no function ${name} with the known parameters" PARENT_SCOPE)
    endif()
endfunction()

function(coord_try_link)
    try_compile(links SOURCE_FROM_CONTENT trial.c
        "void grpc_init(void);\nint main(void) { grpc_init(); return 0; }\n"
        NO_CACHE LINK_LIBRARIES ${carried} OUTPUT_VARIABLE said)
    if(NOT links)
        file(WRITE ${PROJECT_BINARY_DIR}/grpc-trial.log "${said}")
        set(obstacle "a trial link failed (${PROJECT_BINARY_DIR}/grpc-trial.log)" PARENT_SCOPE)
    endif()
endfunction()

set(COORD_GRPC_IS_CARRIED OFF)
if(COORD_CARRY_GRPC)
    set(obstacle "")
    coord_find_archives()
    if(NOT obstacle)
        set(absl "4absl[0-9a-z_]*")
        coord_find_function(COORD_ABSL_DETECTION "${COORD_ARCHIVE_absl_synchronization}"
            SetMutexDeadlockDetectionMode "_ZN${absl}29SetMutexDeadlockDetectionModeENS0?_15OnDeadlockCycleE")
        coord_find_function(COORD_GRPC_BEGIN_OP ${COORD_ARCHIVE_grpc} grpc_cq_begin_op
            "_Z16grpc_cq_begin_opP21grpc_completion_queuePv")
        coord_find_function(COORD_GRPC_END_OP ${COORD_ARCHIVE_grpc} grpc_cq_end_op
            "_Z14grpc_cq_end_opP21grpc_completion_queuePvN${absl}6StatusEPFvS1_P18grpc_cq_completionES1_S[0-9]_b")
    endif()
    if(NOT obstacle)
        coord_try_link()
    endif()
    if(NOT obstacle)
        set(COORD_GRPC_IS_CARRIED ON)
    elseif(COORD_CARRY_GRPC STREQUAL "AUTO")
        message(NOTICE "coordd takes the shared gRPC, which is slower with many clients: ${obstacle}")
    else()
        message(FATAL_ERROR "coordd cannot carry gRPC: ${obstacle}. Configure with -DCOORD_CARRY_GRPC=AUTO.")
    endif()
endif()

add_library(coord_grpc_shared INTERFACE)
target_link_libraries(coord_grpc_shared INTERFACE ${GRPC_LIBRARY} ${GPR_LIBRARY})
add_library(coord_grpc_carried INTERFACE)
if(COORD_GRPC_IS_CARRIED)
    target_link_libraries(coord_grpc_carried INTERFACE ${carried})
endif()
add_library(coord_grpc INTERFACE)
target_include_directories(coord_grpc SYSTEM INTERFACE ${GRPC_INCLUDE_DIR})
target_link_libraries(coord_grpc INTERFACE
    $<IF:$<BOOL:$<TARGET_PROPERTY:COORD_CARRIES_GRPC>>,coord_grpc_carried,coord_grpc_shared>)

function(coord_carry_grpc target)
    if(NOT COORD_GRPC_IS_CARRIED)
        return()
    endif()
    set_target_properties(${target} PROPERTIES COORD_CARRIES_GRPC ON)
    set(tuning grpc_carried.c grpc_late_tags.c grpc_old_glibc.c)
    list(TRANSFORM tuning PREPEND ${PROJECT_SOURCE_DIR}/coordd/net/shim/)
    set(names
        ABSL_DETECTION="${COORD_ABSL_DETECTION}"
        GRPC_BEGIN_OP="${COORD_GRPC_BEGIN_OP}"
        GRPC_END_OP="${COORD_GRPC_END_OP}")
    target_sources(${target} PRIVATE ${tuning})
    set_source_files_properties(${tuning} PROPERTIES
        COMPILE_OPTIONS -fno-lto COMPILE_DEFINITIONS "${names}")
    target_link_options(${target} PRIVATE -Wl,--gc-sections
        -Wl,--wrap=${COORD_GRPC_BEGIN_OP},--wrap=${COORD_GRPC_END_OP})
    # Relocations stay unpacked, which costs 400 KiB in each process: glibc 2.34 cannot load the packed form.
    target_link_options(${target} PRIVATE -Wl,--wrap=arc4random,--wrap=_dl_find_object)
endfunction()
