package ael

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/arionkv/arion/kv/bins"
)

// conditions holds filters with their lookups. Lookups by expression are shown only if there is no other.
const conditions = `
$.a > 1 and 9 >= $.a and $.s == 'x' → a 2..9; s x
$.a == 2 * 3 - -(1 + 7 % 4) → a 10..10
$.a < 1 and ($.b == 1 or $.b == 2) and ($.a > -5 and true) → a -4..0
$.a == x'41' → a A
$.m.k.[#0].{1} >= 5 → m[34,'k',17,0,32,1] 5..max
$.l.[#0] == 5 → [127,2,0,[21,7,0],[81,4,l]] 5..5
$.a + 1 <= 5 → [20,[81,2,a],1] min..5
$.f:FLOAT.toInt() == 5 → [30,[81,7,f]] 5..5
1 in $.l and 2 in $.l and 'x' in $.m.k → l list 1..1; l list 2..2; m[34,'k'] list x
$.m.k.exists() and true == $.m.j.{=5}.exists() → m keys k; m[34,'j'] values 5..5
$.l.[=1:5].count() > 0 and $.l.[=7,].count() == 2 → l list 1..4; l list 7..7
$.l.[=7,].count() >= 0 → [127,2,0,[23,5,[126,[7]]],[81,4,l]] 0..max
geoCompare(geoJson('{"type":"Point","coordinates":[1,2]}'), $.g) → g {"type":"Point","coordinates":[1,2]}
$.a > 100 and $.a < 10 → impossible
$.m.k == 1 and $.m.k == 2 → impossible
$.a > 9223372036854775807 → impossible
$.l.[=5:1].exists() → impossible
$.a + 1 == 1 and $.a + 1 == 2 →
$.a == 1 or $.a == 2 →
not($.a == 1) and $.a != 1 and $.a in [1] and $.f > 1.0 and $.s > 'a' and $.a == 1 % 0 →
$.m.k.exists() == false and $.l.[0].exists() and $.l.[!=1,].exists() and $.l.[=1,2].exists() →
$.l.[=1:].exists() and $.l.[=:5].exists() and $.l.[=1:1].exists() and $.m:MAP.*.k.exists() →
geoJson('{"type":"Point","coordinates":[1,2]}') in $.l and $.g == geoJson('{"type":"Point","coordinates":[1,2]}') →
let(x = 1) then ($.a == 1) →
`

func TestConditions(t *testing.T) {
	limits := strings.NewReplacer(fmt.Sprint(math.MinInt64), "min", fmt.Sprint(math.MaxInt64), "max")
	for _, row := range rows(conditions) {
		p := mustCompile(t, row[0], Query)
		var onBins, onExpressions []string
		for _, c := range p.Conditions {
			text := []string{" ", " list ", " keys ", " values "}[c.Index.Of] + c.Value
			if c.Index.Type == bins.ParticleInteger {
				text += limits.Replace(fmt.Sprintf("%d..%d", c.Min, c.Max))
			}
			if c.Index.Context != "" {
				text = show([]byte(c.Index.Context)) + text
			}
			if c.Index.Bin != "" {
				onBins = append(onBins, c.Index.Bin+text)
			} else {
				onExpressions = append(onExpressions, show([]byte(c.Index.Expression))+text)
			}
		}
		switch {
		case p.Impossible:
			onBins = []string{"impossible"}
		case onBins == nil:
			onBins = onExpressions
		}
		assert.Equal(t, row[1], strings.Join(onBins, "; "), row[0])
	}
}
