package main

import "sync"

// ballastBytes makes the shell's heap look larger than it is. A long result holds only a few pages at a time, so the
// garbage collector would otherwise run for every few pages. A higher GOGC would instead multiply the memory of the
// commands that hold much.
const ballastBytes = 16 << 20

// addBallast allocates and retains the ballast. It is never written, so it takes no physical memory.
var addBallast = sync.OnceValue(func() []byte { return make([]byte, ballastBytes) })
