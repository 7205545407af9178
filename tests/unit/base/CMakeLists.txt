foreach(module arena avl bytes check err hash join_token list prng timestamp unpack utf8)
    coord_test(test_${module} LIBS coord_base coord_proto)
endforeach()
