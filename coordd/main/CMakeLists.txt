# coordd. All but main() is an archive, so that tests can link it, and so that a
# test program can put another VFS under SQLite.
add_library(coord_main STATIC
    cell.c cell_listing.c check.c coordd_main.c default_cell.c known_seats.c supervisor.c
    serve.c slow_rounds.c startup.c turns.c)
target_compile_definitions(coord_main PRIVATE COORD_VERSION="${COORD_VERSION}")
target_link_libraries(coord_main
    PUBLIC coord_seats
    PRIVATE coord_byzantine coord_metrics coord_flags Threads::Threads)

add_executable(coordd main.c)
target_link_libraries(coordd PRIVATE coord_main coord_flags)
coord_carry_grpc(coordd)
install(TARGETS coordd RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES ../coordd.service DESTINATION lib/systemd/system)
