package bins

// The codes of operations.
const (
	OpRead       = 1 // with an empty name: all bins
	OpWrite      = 2 // ParticleNone removes the bin
	OpCDTRead    = 3 // of lists and maps, "collection data types"
	OpCDTModify  = 4
	OpAdd        = 5
	OpExpRead    = 7
	OpExpWrite   = 8
	OpAppend     = 9
	OpPrepend    = 10
	OpTouch      = 11
	OpBitsRead   = 12
	OpBitsModify = 13
	OpDeleteAll  = 14
	OpHLLRead    = 15
	OpHLLModify  = 16
	OpTextRead   = 17
	OpTextModify = 18
	OpToText     = 19
)

// The types of values, "particles".
const (
	ParticleNone    = 0
	ParticleInteger = 1 // 8 bytes, big-endian
	ParticleFloat   = 2 // 8 bytes, IEEE 754
	ParticleString  = 3
	ParticleBytes   = 4
	// From ParticleJava to ParticleErlang are bytes with the mark of a language.
	ParticleJava   = 7
	ParticleErlang = 12
	ParticleBool   = 17 // 1 byte
	ParticleHLL    = 18 // a HyperLogLog sketch
	ParticleMap    = 19 // MessagePack
	ParticleList   = 20 // MessagePack
	ParticleGeo    = 23 // GeoJSON: flags u8, number of cells u16, cells of 8 bytes, text
)

// The protocol's result codes that operations end with.
const (
	OK              uint8 = 0
	ServerError     uint8 = 1 // the stored record is damaged
	NotFound        uint8 = 2 // no record
	Parameter       uint8 = 4
	BinExists       uint8 = 6
	BinType         uint8 = 12
	TooBig          uint8 = 13
	BinNotFound     uint8 = 17
	BinName         uint8 = 21
	ElementNotFound uint8 = 23
	ElementExists   uint8 = 24
	NotApplicable   uint8 = 26
	InvalidEncoding uint8 = 29 // a string bin is not valid UTF-8
	GeoInvalid      uint8 = 160
)
