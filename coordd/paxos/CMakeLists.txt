# The contract shares the member list with rpc and storage.
add_library(coord_cell_config STATIC cell_config.c)
target_link_libraries(coord_cell_config PUBLIC coord_base PRIVATE coord_flags)

add_library(coord_paxos STATIC
    acceptor.c
    effects.c
    election.c
    follower.c
    hello.c
    leader.c
    learner.c
    log_tail.c
    membership.c
    message.c
    paxos.c
    proposer.c
    quorum.c
    reconfigure.c
    record.c
    rollback.c
    space.c
    start.c
    view.c
)
target_link_libraries(coord_paxos PUBLIC coord_cell_config coord_base PRIVATE coord_flags)
