add_library(coord_replica STATIC
    batch.c
    blocked.c
    caches.c
    catch_up.c
    checkpoint.c
    deferred.c
    delays.c
    deliver.c
    divergence.c
    drain.c
    force.c
    hand_over.c
    incoming.c
    leases.c
    loading.c
    peer_codec.c
    redirects.c
    replica.c
    requests.c
    streams.c
    transfer.c
    watches.c
    wire.c
)
target_link_libraries(coord_replica
    PUBLIC coord_contract coord_paxos coord_state coord_proto
    PRIVATE coord_flags)
