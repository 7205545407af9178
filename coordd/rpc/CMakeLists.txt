# Moves bytes between gRPC's C core and the replica's events; never sees storage.
add_subdirectory(turns)
add_library(coord_rpc STATIC
    args.c call.c cells.c dialling.c expiry.c greeting.c health.c linger.c link.c links.c peers.c pins.c probe.c refuse.c
    round.c self_test.c server.c stream.c stream_turns.c tls_dial.c unary.c unary_server.c
    forward/carrier.c forward/origin.c forward/passage.c forward/standby.c forward/target.c)
target_link_libraries(coord_rpc
    PUBLIC coord_net coord_turns coord_grpc
    PRIVATE coord_proto coord_flags Threads::Threads)
