// Like ShippedPrograms, with the other programs that `make test` runs in a release build.
