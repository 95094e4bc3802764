package main

import _ "github.com/arionkv/arion/cmd/arion/workdir" // must run before dragonboat is initialised
