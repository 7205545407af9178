module coord.example/coord

go 1.19
