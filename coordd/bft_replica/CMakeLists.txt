add_library(coord_bft_replica STATIC
    agreement.c
    apply.c
    body.c
    catch_up.c
    catch_up_codec.c
    clients.c
    ending.c
    execute.c
    fetching.c
    hello.c
    input.c
    inputs.c
    loading.c
    replace.c
    replica.c
    reports.c
    roots.c
    serving.c
    skipping.c
    storing.c
    succession.c
    term.c
    view.c
)
target_link_libraries(coord_bft_replica PUBLIC coord_bft coord_replica PRIVATE coord_flags)
