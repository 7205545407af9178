# Metrics and health probes over HTTP.
add_library(coord_metrics STATIC catalog.c metrics.c)
target_compile_definitions(coord_metrics PRIVATE COORD_VERSION="${COORD_VERSION}")
target_link_libraries(coord_metrics
    PUBLIC coord_host
    PRIVATE coord_flags Threads::Threads)
