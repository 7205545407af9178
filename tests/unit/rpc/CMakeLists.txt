# A server in this process, and gRPC's raw core as its client, on loopback.
add_library(coord_rpc_bench STATIC bench.c client.c secure.c)
target_link_libraries(coord_rpc_bench
    PUBLIC coord_rpc coord_base coord_cert coord_grpc
    PRIVATE coord_flags coord_runner)

# They carry gRPC as coordd does: with small read buffers, and without Abseil's deadlock detection.
# On Debian 13 that detection can change errno after a connect, and gRPC then fails the client.
foreach(module byzantine_names cells listener tls stream stream_turns slow_readers links members_first server health)
    coord_test(test_${module} LIBS coord_rpc_bench)
    coord_carry_grpc(rpc-test_${module})
endforeach()
coord_test(test_self_test LIBS coord_rpc)
target_link_options(rpc-test_self_test PRIVATE -Wl,--wrap=grpc_call_get_peer)
coord_test(test_expiry LIBS coord_rpc)
coord_test(test_outbox LIBS coord_turns)
coord_test(test_turns LIBS coord_turns)
