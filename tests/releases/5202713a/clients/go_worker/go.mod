module worker

go 1.23

require lockstep v0.0.0

replace lockstep => ../../../../../clients/go
