# Many threads of one process, each calling what it likes, beside everything that can come between.
coord_test(test_mix
    SOURCES children.c elections.c forms.c locks.c registers.c trouble.c
    LIBS coord_test_cell)
target_compile_definitions(mix-test_mix PRIVATE COORDCTL="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/coordctl")
add_dependencies(mix-test_mix coordd coordctl)
# Real servers that lose their leader again and again, and a clock: with sanitizers by hand.
set_property(TEST mix/test_mix APPEND PROPERTY LABELS many)
