package bins

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each token and innermost array of some shapes is replaced in turn. The checksum is of what release 0.12.0 reads.
func TestGeoJSONIsFrozen(t *testing.T) {
	shapes := []string{
		` {"type": "Point", "coordinates": [1, 2.5, 3], "x": [4,5], "y": "Point"} `,
		`{"type":"AeroCircle","coordinates":[[1,2],300,{"1e999":[0]}]}`,
		`{"coordinates":[[[0,0],[1,0],[1,1]]],"type":"Polygon","geometry":{}}`,
		`{"type":"MultiPolygon","coordinates":[[[[0,0],[1,0],[1,1]]]]}`,
		`{"geometry":{"type":"Point","x":1},"type":"Feature","geometry":{"coordinates":[1,2]},"x":null}`,
	}
	replacements := strings.Fields(`null true [] {} [null,null] [1] -0 -1 1e999 1e-999 01 "1" , "TYPE" "\u0074ype"
		"coordinateſ" "Geometry" "P\u006fint" "point" "Feature" "MultiPolygon" "AeroCircle" "\ud800" "\x"`)
	nested := strings.Repeat("[", 9999) + strings.Repeat("]", 9999)
	replacements = append(replacements, "", "\"\xff\"", "\"\n\"", nested, "["+nested+"]")
	var places []byte
	for _, parts := range []string{`"[^"]*"|[\w.]+|\{\}|.`, `\[[^][]*\]`, `\[.*\]`, `.+`} {
		for _, shape := range shapes {
			require.NotNil(t, newPlace([]byte(shape)), shape)
			for _, at := range regexp.MustCompile(parts).FindAllStringIndex(shape, -1) {
				for _, with := range replacements {
					places = fmt.Appendln(places, newPlace([]byte(shape[:at[0]]+with+shape[at[1]:])))
				}
			}
		}
	}
	require.Equal(t, uint32(0x6926cc8), crc32.ChecksumIEEE(places))
}
