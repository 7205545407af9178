add_library(coord_replica STATIC
    divergence.c
    drain.c
    stats.c
    hand_over.c
    loading.c
    member_admin.c
    member_level.c
    member_plan.c
    member_policy.c
    member_rules.c
    member_seats.c
    peer_codec.c
    replica.c
    salvage.c
    saving.c
    sharing.c
)
target_link_libraries(coord_replica
    PUBLIC coord_service coord_snapshot coord_paxos
    PRIVATE coord_flags)
