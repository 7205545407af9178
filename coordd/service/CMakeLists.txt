add_library(coord_service STATIC
    access.c
    acl_answer.c
    activity.c
    activity_answer.c
    admin.c
    audit.c
    batch.c
    blocked.c
    caches.c
    catch_up.c
    deferred.c
    delays.c
    deliver.c
    epoch_wait.c
    force.c
    incoming.c
    keeps.c
    leases.c
    level.c
    meters.c
    quota_answer.c
    redirects.c
    renewals.c
    requests.c
    service.c
    status.c
    status_answer.c
    step_down.c
    streams.c
    term.c
    watches.c
    wire.c
    witness.c
)
target_link_libraries(coord_service
    PUBLIC coord_contract coord_paxos coord_state coord_proto
    PRIVATE coord_flags)
