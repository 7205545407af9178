# How the server and the tools read text files, and replace files durably.
add_library(coord_files STATIC durable.c text_file.c)
target_link_libraries(coord_files PRIVATE coord_base coord_flags)
