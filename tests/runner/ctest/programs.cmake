# Registers simulations and end-to-end tests with CTest. tests/CMakeLists.txt includes this file for the first tier.
# tests/run includes it in a CTestTestfile.cmake for the programs of a stage, so it uses only commands that CTest has.
cmake_policy(VERSION 3.25)

# coord_test_programs(BIN folder [TIER name] [LOGS folder] [LOADS_ON_DISK] PROGRAMS path[:argument]...)
#
# BIN has the product's programs. The paths start at the root of the checkout. A test is named by its path below
# tests/. With LOGS, its output goes to a file there. With LOADS_ON_DISK, the tests of load ignore TMPDIR.
function(coord_test_programs)
    cmake_parse_arguments(PARSE_ARGV 0 arg LOADS_ON_DISK "BIN;TIER;LOGS" PROGRAMS)
    get_filename_component(root ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/../../.. ABSOLUTE)
    file(STRINGS ${root}/tests/runner/slow.txt slowest_last REGEX "^[^#]")
    list(REVERSE slowest_last)

    # Tests of load use every processor, so each runs alone, after the others.
    set(loads balanced_holders any_server balancers limits load overload torture bench_smoke byzantine_limits
              python_crowds neighbours)
    if(arg_TIER STREQUAL "all")
        list(APPEND loads byzantine_distance) # its promise allows no delay besides that of the network
    endif()
    list(JOIN loads "|" loads)

    foreach(program ${arg_PROGRAMS})
        string(REGEX REPLACE "^(build/test/)?(tests/)?(.+)" "\\3" name ${program})
        string(REGEX REPLACE "^.*tests/" "" below_tests ${program})
        list(FIND slowest_last ${below_tests} place)
        math(EXPR cost "${place} + 3") # CTest starts the highest cost first
        set(environment COORD_BIN=set:${arg_BIN})
        set(is_alone OFF)
        set(seconds_max 600)
        if(arg_TIER STREQUAL "all")
            set(seconds_max 1800) # the tests of the packages take a quarter of an hour on a busy machine
        endif()
        string(REGEX REPLACE "/[^/]*$" "" folders ${name})
        string(REPLACE "/" ";" labels ${folders})

        if(name MATCHES "^sim/simulate:(.*)")
            set(labels simulation ${CMAKE_MATCH_1})
            set(is_alone ON)
            set(seconds_max 1800)
        elseif(name MATCHES "/test_(${loads})\\.py")
            set(is_alone ON)
            set(cost 1)
            if(arg_LOADS_ON_DISK)
                list(APPEND environment TMPDIR=unset:)
            endif()
        endif()
        if(arg_LOGS)
            string(REGEX REPLACE "[/:]" "-" log ${name})
            list(APPEND environment COORD_TEST_LOG=set:${arg_LOGS}/${log}.log)
        endif()

        string(REPLACE ":" ";" command ${program})
        add_test(${name} ${root}/tests/runner/ctest/supervise ${seconds_max} ${command})
        set_tests_properties(${name} PROPERTIES
            WORKING_DIRECTORY ${root} ENVIRONMENT_MODIFICATION "${environment}" LABELS "${labels}"
            COST ${cost} RUN_SERIAL ${is_alone} SKIP_REGULAR_EXPRESSION "\n0 passed, 0 failed, [1-9][0-9]* skipped\n$")
    endforeach()
endfunction()
