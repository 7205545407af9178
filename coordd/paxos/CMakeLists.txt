add_library(coord_paxos STATIC
    acceptor.c
    distance.c
    effects.c
    election.c
    flow.c
    follower.c
    health.c
    hello.c
    leader.c
    learner.c
    lease.c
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
    stall.c
    start.c
    view.c
    walls.c
)
target_link_libraries(coord_paxos PUBLIC coord_contract coord_base PRIVATE coord_flags)
