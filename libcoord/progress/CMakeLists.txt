# Progress reports, shared by coordd and coordctl.
add_library(coord_progress STATIC progress.c)
target_link_libraries(coord_progress PRIVATE coord_flags)
