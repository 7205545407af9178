# What coordctl and the console share. It uses <coord/coord.h>, libcoord/base, the clock, and the headers that tools/dev/layers names.
add_library(coord_common STATIC
    arrivals.c
    claims.c
    disk.c
    findings.c
    flight.c
    graph.c
    json.c
    json_forms.c
    kind.c
    left_out.c
    liars.c
    memory.c
    mirror.c
    paths.c
    problem.c
    status_sample.c
    reader.c
    rights.c
    roster.c
    slowness.c
    standing.c
    stream.c
    text.c
    tree.c
    units.c
    unreadable.c
    waits.c
    walk.c
    width.c)
target_link_libraries(coord_common
    PRIVATE coord_flags
    PUBLIC coord coord_base PkgConfig::CJSON Threads::Threads)
