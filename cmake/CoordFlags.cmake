# The one place where compiler flags live.
#
# The language is plain C11: no GNU extensions, so that <time.h> and friends
# stay hidden in the pure folders; an I/O file that needs more defines
# _GNU_SOURCE itself.
set(CMAKE_C_STANDARD 11)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)

# Everything is position independent, since the archives also end up in
# libcoord.so; and hidden, since only <coord/coord.h> is public.
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_C_VISIBILITY_PRESET hidden)
include(CheckPIESupported)
check_pie_supported(LANGUAGES C)

# The default is the build of the preset `release`. A build type would override an -O option in CFLAGS.
set(requested_build_type "${CMAKE_BUILD_TYPE}")
if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES
   AND NOT CMAKE_C_FLAGS MATCHES "(^| )-O")
    set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "RelWithDebInfo, Release, MinSizeRel, Debug or None" FORCE)
endif()
set(CMAKE_C_FLAGS_DEBUG "-O0 -g3")
# No NDEBUG: what is checked in a test is checked in production.
string(REPLACE "-DNDEBUG" "" CMAKE_C_FLAGS_RELEASE "${CMAKE_C_FLAGS_RELEASE}")
string(REPLACE "-DNDEBUG" "" CMAKE_C_FLAGS_MINSIZEREL "${CMAKE_C_FLAGS_MINSIZEREL}")
set(COORD_DEBUG_INFO -g1 CACHE STRING "-g1: functions and lines; -g: variables too, but slower to build")
set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O2 ${COORD_DEBUG_INFO}")
if(COORD_SANITIZE) # the build takes longer than the tests
    set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O1 ${COORD_DEBUG_INFO}")
endif()
# The server and the shared library are each optimised as a whole, which saves a quarter of a
# request's instructions. The other programs spend their time elsewhere, and link ordinary code.
option(COORD_LTO "Optimise the server and the library as a whole; off: links take seconds less" ON)
if(COORD_LTO AND CMAKE_C_COMPILER_ID STREQUAL "GNU" AND NOT COORD_SANITIZE)
    set(COORD_PLAIN_LINK -fno-lto)
    set(COORD_SHIPPED_LINK -flto=auto) # also for a program below tests/ that counts what ships
endif()

option(COORD_COVERAGE "Count the lines that run in the library and the server's core" OFF)
if(COORD_COVERAGE)
    add_link_options(--coverage)
endif()

# Sets the optimisation of a folder of the product.
function(coord_choose_flags folder)
    set(flags "${CMAKE_C_FLAGS_RELWITHDEBINFO} ${COORD_FUZZED_FLAGS}")
    set(ordinary "^(tools/|libcoord/(cert|progress))") # no request runs through these
    if(COORD_SHIPPED_LINK AND (folder STREQUAL "tools/bench" OR NOT folder MATCHES "${ordinary}"))
        set(flags "-O3 ${COORD_DEBUG_INFO} ${COORD_SHIPPED_LINK}")
        # Ordinary code as well, where libcoord.a, the tools or the tests need it.
        if(COORD_TESTS OR folder MATCHES "^(proto|libcoord|coordd/(contract|daemon|os|settings))")
            string(APPEND flags " -ffat-lto-objects")
        endif()
    endif()
    if(COORD_COVERAGE AND NOT folder MATCHES "${ordinary}"
       AND folder MATCHES "^(libcoord|coordd/(paxos|state|service|replica|storage))")
        set(flags "-O1 -w --coverage")
    endif()
    set(CMAKE_C_FLAGS_RELWITHDEBINFO ${flags} PARENT_SCOPE)
endfunction()

find_program(COORD_CCACHE ccache)
mark_as_advanced(COORD_CCACHE)
if(COORD_CCACHE AND NOT CMAKE_C_COMPILER_LAUNCHER)
    set(CMAKE_C_COMPILER_LAUNCHER ${COORD_CCACHE})
endif()

# On for the tests with the gcc of Debian 12 and 13. Another compiler may know more warnings, and at
# -O1 gcc warns of impossible paths. Off with BUILD_TESTING, because a packager brings other flags.
set(werror_default OFF)
if(COORD_TESTS AND NOT BUILD_TESTING AND requested_build_type STREQUAL "RelWithDebInfo"
   AND "${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}" MATCHES "^GNU (12|14)\\.")
    set(werror_default ON)
endif()
option(COORD_WERROR "Warnings are errors" ${werror_default})

# Hardening that a distribution, its compiler or a parent project has chosen stays as it is. A second
# definition of _FORTIFY_SOURCE would lower its level, or cause a warning in every file.
string(TOUPPER "${CMAKE_BUILD_TYPE}" build_type)
get_directory_property(parent_options COMPILE_OPTIONS)
get_directory_property(parent_definitions COMPILE_DEFINITIONS)
set(given_flags "${CMAKE_C_FLAGS} ${CMAKE_C_FLAGS_${build_type}} ${parent_options} ${parent_definitions}")
execute_process(COMMAND ${CMAKE_C_COMPILER} -O2 -dM -E -x c /dev/null OUTPUT_VARIABLE predefined ERROR_QUIET)
set(stack_protector -fstack-protector-strong)
if(given_flags MATCHES "-fstack-protector-all")
    set(stack_protector "")
endif()

add_library(coord_flags INTERFACE)
target_compile_options(coord_flags INTERFACE
    -Wall -Wextra
    $<$<BOOL:${COORD_WERROR}>:-Werror>
    -Wshadow
    -Wstrict-prototypes -Wmissing-prototypes -Wold-style-definition
    # Narrowing is spelled out. Not -Wsign-conversion: it asks for a cast at
    # every index, and casts hide more than they show.
    -Wconversion -Wno-sign-conversion
    -Wvla -Wundef -Wwrite-strings -Wpointer-arith -Wformat=2
    -fno-omit-frame-pointer # whole stacks in sanitizer reports and profiles
    ${stack_protector})
target_include_directories(coord_flags INTERFACE ${PROJECT_SOURCE_DIR})
# Generated headers are not ours to mend, hence SYSTEM.
target_include_directories(coord_flags SYSTEM INTERFACE ${PROJECT_BINARY_DIR}/proto)
target_link_options(coord_flags INTERFACE -Wl,-z,relro,-z,now)

if(COORD_SANITIZE)
    # For generated code too, hence not in coord_flags.
    add_compile_options(-fsanitize=${COORD_SANITIZE} -fno-sanitize-recover=all
                        -fno-omit-frame-pointer)
    add_link_options(-fsanitize=${COORD_SANITIZE})
elseif(NOT given_flags MATCHES "_FORTIFY_SOURCE" AND NOT predefined MATCHES "_FORTIFY_SOURCE [2-9]")
    # Needs optimisation, and blinds the sanitizers.
    target_compile_options(coord_flags INTERFACE
        $<$<CONFIG:RelWithDebInfo,Release,MinSizeRel>:-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2>)
endif()

if(COORD_FUZZ)
    if(NOT CMAKE_C_COMPILER_ID STREQUAL "Clang")
        message(FATAL_ERROR "COORD_FUZZ needs clang: libFuzzer is a part of it")
    endif()
    # Only what is fuzzed is watched for the ways it takes. The tests' own code is not, which
    # builds and runs faster.
    set(COORD_FUZZED_FLAGS -fsanitize=fuzzer-no-link)
    set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O1 -gline-tables-only")
    add_link_options(-fuse-ld=lld) # 170 programs, each in half the time
    # Warnings that gcc does not have of what is meant: {NULL}, CHECK(!"text"), an enumeration
    # compared to a number.
    target_compile_options(coord_flags INTERFACE
        -Wno-missing-field-initializers -Wno-string-conversion -Wno-sign-compare)
endif()
