// Makes a plain `swift test` run one test at a time. Swift Testing would start all at once on as many threads as there are cores,
// where the simulations starve the tests that have deadlines. SwiftPM has no setting for this.
// Tests/Runner/plan.py runs the two kinds in separate processes, so it sets the variable to a large number.
#include <stdlib.h>

__attribute__((constructor)) static void run_serially(void) { setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", "1", 0); }
