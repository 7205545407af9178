add_library(coord_bft STATIC
    bft.c
    choice.c
    clocks.c
    codec.c
    decide.c
    evidence.c
    fetch.c
    new_view.c
    pool.c
    signed.c
    store.c
    view.c
    vote.c
    waiting.c
)
target_link_libraries(coord_bft PUBLIC coord_base PRIVATE coord_proto coord_flags)
