module goapi

go 1.27

require lockstep v0.0.0

replace lockstep => ../../../clients/go
