module ending

go 1.19

require coord.example/coord v0.0.0

replace coord.example/coord => ../../../../libcoord/go
