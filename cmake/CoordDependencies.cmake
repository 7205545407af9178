# What is taken from the system (tools/dev/install-deps installs it).
#
# PkgConfig::PROTOBUF_C, PkgConfig::SQLITE, PkgConfig::XXHASH, PkgConfig::CJSON,
# PkgConfig::NGHTTP2, PkgConfig::CUNIT; coord_grpc, gRPC's C core, for the server and the tests.
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(PROTOBUF_C REQUIRED IMPORTED_TARGET libprotobuf-c>=1.4)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2>=1.47)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash>=0.8)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET openssl>=3.0) # clients need only its headers
if(COORD_PROGRAMS)
    pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3>=3.40)
    pkg_check_modules(CJSON REQUIRED IMPORTED_TARGET libcjson>=1.7)
    find_path(HISTEDIT_INCLUDE_DIR histedit.h REQUIRED) # the shell loads libedit when it starts
endif()
if(COORD_TESTS)
    pkg_check_modules(CUNIT REQUIRED IMPORTED_TARGET cunit>=2.1)
endif()

find_program(PROTOC_C protoc-c REQUIRED)
mark_as_advanced(PROTOC_C)
if(NOT COORD_PROGRAMS)
    return()
endif()

find_path(GRPC_INCLUDE_DIR grpc/grpc.h REQUIRED)
mark_as_advanced(GRPC_INCLUDE_DIR)

# Core is two libraries that need fifty others. The server carries all of them in
# itself (coord_carry_grpc): it starts in a third of the time, and gRPC need not be installed
# where it runs. Whatever else is linked takes the shared ones.
if(COORD_SANITIZE OR NOT PROJECT_IS_TOP_LEVEL)
    set(carry_grpc_default OFF) # the thread sanitizer must be able to tell core from us
else()
    set(carry_grpc_default ON)
endif()
option(COORD_CARRY_GRPC "Link gRPC's core into the server" ${carry_grpc_default})
add_library(coord_grpc_shared INTERFACE)
target_link_libraries(coord_grpc_shared INTERFACE grpc gpr)
add_library(coord_grpc_carried INTERFACE)
if(COORD_CARRY_GRPC)
    pkg_check_modules(GRPC REQUIRED grpc)
    set(archives)
    set(others)
    list(REMOVE_DUPLICATES GRPC_STATIC_LIBRARIES)
    foreach(name ${GRPC_STATIC_LIBRARIES})
        if(name MATCHES "^(grpc|gpr|upb|re2|address_sorting|absl_.*)$")
            find_library(COORD_ARCHIVE_${name} lib${name}.a REQUIRED)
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

function(coord_carry_grpc target)
    set_target_properties(${target} PROPERTIES COORD_CARRIES_GRPC ON)
    if(COORD_CARRY_GRPC)
        target_sources(${target} PRIVATE ${PROJECT_SOURCE_DIR}/cmake/grpc_carried.c)
    endif()
endfunction()
