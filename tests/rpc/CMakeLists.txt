# A server in this process, and gRPC's raw core as its client, on loopback.
add_library(coord_rpc_bench STATIC bench.c client.c secure.c)
target_link_libraries(coord_rpc_bench
    PUBLIC coord_rpc coord_base coord_cert coord_grpc
    PRIVATE coord_flags coord_runner)

coord_test(test_byzantine_names LIBS coord_rpc_bench)
coord_test(test_cells LIBS coord_rpc_bench)
coord_test(test_door LIBS coord_rpc_bench)
coord_test(test_tls LIBS coord_rpc_bench)
coord_test(test_stream LIBS coord_rpc_bench)
coord_test(test_slow_readers LIBS coord_rpc_bench)
coord_test(test_links LIBS coord_rpc_bench)
coord_carry_grpc(rpc-test_links) # with the small read buffers of coordd
coord_test(test_members_first LIBS coord_rpc_bench)
coord_test(test_server LIBS coord_rpc_bench)
coord_test(test_health LIBS coord_rpc_bench)
coord_test(test_self_test LIBS coord_rpc)
target_link_options(rpc-test_self_test PRIVATE -Wl,--wrap=grpc_call_get_peer)
