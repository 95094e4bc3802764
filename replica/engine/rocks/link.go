package rocks

import _ "github.com/arionkv/arion/replica/engine/rocks/native" // defines the functions of shim.h
