add_library(coord_bft_replica STATIC
    agreement.c
    apply.c
    body.c
    clients.c
    execute.c
    input.c
    inputs.c
    loading.c
    replica.c
    reports.c
    serving.c
    storing.c
    view.c
)
target_link_libraries(coord_bft_replica PUBLIC coord_bft coord_replica PRIVATE coord_flags)
