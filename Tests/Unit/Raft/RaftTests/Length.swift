import Glibc

/// `make test-long` tries more seeds.
let isLong = getenv("GULP_LONG").map { String(cString: $0) } == "1"
