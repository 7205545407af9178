add_library(coord_paxos STATIC
    acceptor.c
    cell_config.c
    effects.c
    election.c
    follower.c
    leader.c
    learner.c
    log_tail.c
    membership.c
    message.c
    paxos.c
    proposer.c
    quorum.c
    rollback.c
    space.c
    view.c
)
target_link_libraries(coord_paxos PUBLIC coord_base PRIVATE coord_flags)
