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
if(COORD_SANITIZE OR NOT PROJECT_IS_TOP_LEVEL OR NOT EXISTS ${grpc_folder}/libgrpc.a)
    set(carry_grpc_default OFF) # the thread sanitizer must be able to tell core from us
else()
    set(carry_grpc_default ON)
endif()
option(COORD_CARRY_GRPC "Link gRPC's core into the server" ${carry_grpc_default})
add_library(coord_grpc_shared INTERFACE)
target_link_libraries(coord_grpc_shared INTERFACE ${GRPC_LIBRARY} ${GPR_LIBRARY})
add_library(coord_grpc_carried INTERFACE)
if(COORD_CARRY_GRPC)
    if(NOT EXISTS ${grpc_folder}/libgrpc.a)
        message(FATAL_ERROR "${grpc_folder} has no libgrpc.a. Configure with -DCOORD_CARRY_GRPC=OFF.")
    endif()
    pkg_check_modules(GRPC REQUIRED grpc)
    set(archives)
    set(others)
    list(REMOVE_DUPLICATES GRPC_STATIC_LIBRARIES)
    foreach(name ${GRPC_STATIC_LIBRARIES})
        if(name MATCHES "^(grpc|gpr|upb|re2|address_sorting|absl_.*)$")
            find_library(COORD_ARCHIVE_${name} lib${name}.a HINTS ${grpc_folder} REQUIRED)
            mark_as_advanced(COORD_ARCHIVE_${name})
            list(APPEND archives ${COORD_ARCHIVE_${name}})
        else()
            list(APPEND others ${name}) # of the system, and mended by it
        endif()
    endforeach()
    target_link_libraries(coord_grpc_carried INTERFACE
        -Wl,--start-group ${archives} -Wl,--end-group ${others}
        -Wl,-Bstatic -lstdc++ -Wl,-Bdynamic m)
    target_link_options(coord_grpc_carried INTERFACE -static-libgcc)
else()
    target_link_libraries(coord_grpc_carried INTERFACE coord_grpc_shared)
endif()
add_library(coord_grpc INTERFACE)
target_include_directories(coord_grpc SYSTEM INTERFACE ${GRPC_INCLUDE_DIR})
target_link_libraries(coord_grpc INTERFACE
    $<IF:$<BOOL:$<TARGET_PROPERTY:COORD_CARRIES_GRPC>>,coord_grpc_carried,coord_grpc_shared>)

# A carried gRPC is tuned through C++ functions that are not public (docs/internals/tuning.md). This sets
# `variable` to the mangled name in `archive` that matches, and stops the build if there is none.
function(coord_find_function variable archive name pattern)
    if(${variable})
        return()
    endif()
    execute_process(COMMAND ${CMAKE_NM} --defined-only --extern-only ${archive}
        OUTPUT_VARIABLE symbols ERROR_QUIET)
    if(NOT symbols MATCHES " T (${pattern})\n")
        message(FATAL_ERROR "coordd calls ${name} of the gRPC that it carries, but ${archive} has "
            "no such function with the known parameters. Configure with -DCOORD_CARRY_GRPC=OFF.")
    endif()
    set(${variable} ${CMAKE_MATCH_1} CACHE INTERNAL "")
endfunction()

if(COORD_CARRY_GRPC)
    set(absl "4absl[0-9a-z_]*")
    coord_find_function(COORD_ABSL_DETECTION "${COORD_ARCHIVE_absl_synchronization}"
        SetMutexDeadlockDetectionMode "_ZN${absl}29SetMutexDeadlockDetectionModeENS0?_15OnDeadlockCycleE")
    coord_find_function(COORD_GRPC_BEGIN_OP ${COORD_ARCHIVE_grpc} grpc_cq_begin_op
        "_Z16grpc_cq_begin_opP21grpc_completion_queuePv")
    coord_find_function(COORD_GRPC_END_OP ${COORD_ARCHIVE_grpc} grpc_cq_end_op
        "_Z14grpc_cq_end_opP21grpc_completion_queuePvN${absl}6StatusEPFvS1_P18grpc_cq_completionES1_S[0-9]_b")
endif()

function(coord_carry_grpc target)
    set_target_properties(${target} PROPERTIES COORD_CARRIES_GRPC ON)
    if(NOT COORD_CARRY_GRPC)
        return()
    endif()
    set(tuning ${PROJECT_SOURCE_DIR}/cmake/grpc_carried.c ${PROJECT_SOURCE_DIR}/cmake/grpc_late_tags.c)
    set(names
        ABSL_DETECTION="${COORD_ABSL_DETECTION}"
        GRPC_BEGIN_OP="${COORD_GRPC_BEGIN_OP}"
        GRPC_END_OP="${COORD_GRPC_END_OP}")
    target_sources(${target} PRIVATE ${tuning})
    set_source_files_properties(${tuning} PROPERTIES
        COMPILE_OPTIONS -fno-lto COMPILE_DEFINITIONS "${names}")
    target_link_options(${target} PRIVATE
        -Wl,--wrap=${COORD_GRPC_BEGIN_OP},--wrap=${COORD_GRPC_END_OP})
endfunction()
