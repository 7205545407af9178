# Metrics and health probes over HTTP. libmicrohttpd is loaded only when they are configured.
add_library(coord_metrics STATIC catalog.c http.c metrics.c page.c usage.c)
target_compile_definitions(coord_metrics PRIVATE COORD_VERSION="${PROJECT_VERSION}")
target_include_directories(coord_metrics SYSTEM PRIVATE ${MICROHTTPD_INCLUDE_DIRS})
target_link_libraries(coord_metrics
    PUBLIC coord_host
    PRIVATE coord_flags Threads::Threads ${CMAKE_DL_LIBS})
