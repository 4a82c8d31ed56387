// # Retry: how long to wait before the next attempt
//
// `BackOff` computes pauses that double up to a limit. It reads no clock, does not sleep and draws no random number, so pure state
// machines can use it. `Waiting` adds the sleep, the jitter and the loop.
