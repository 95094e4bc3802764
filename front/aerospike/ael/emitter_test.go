package ael

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
)

// abbreviations stand for the reads of bins in emitted.
var abbreviations = strings.NewReplacer(
	"N", "[81,2,n]", "F", "[81,7,f]", "S", "[81,3,s]", "L", "[81,4,l]", "M", "[81,5,m]", "B", "[81,6,b]", "H", "[81,9,h]")

const emitted = `
-9223372036854775808 → -9223372036854775808
[0x1f, -0b101, 010, 1.5, true, NIL, INT, MAP] → [126,[31,-5,10,1.5f,true,nil,1,19]]
[x'0aff', B64"AQI=", "a\x41\'", [1, *], INF] → [126,[x0aff,x0102,'aA'',[1,*],inf]]
[1, 1, 'a', 0.5]:SORTED → [126,[^,1,1,'a',0.5f]]
{b: 1, 'a': [2], 3: {}:UNORDERED} → {^,nil,3,{},'a',[2],'b',1}
5-3 → [21,5,3]
5 - -3 /* c */ → [21,5,-3]
$.n-1 → [21,N,1]
$.n - 1 - 2 == 4 → [1,[21,N,1,2],4]
$.n - (1 - 2) → [21,N,[21,1,2]]
($.n + 1) + (2 + 3) → [20,N,1,2,3]
min($.n, min(1, 2), max(3, 4)) → [50,N,1,2,[51,3,4]]
-$.f ** 2.0 ** 3.0 → [24,[21,0f,F],[24,2f,3f]]
+$.n + ~1 + -(2) → [20,N,[35,1],[21,0,2]]
1 | 2 ^ 3 & 4 << 5 >>> 6 >> 7 → [33,1,[34,2,[32,3,[38,[37,[36,4,5],6],7]]]]
$.s + 'a' + ('b' + 'c') → [127,3,67,[67,'c'],[127,3,67,[67,'b'],[127,3,67,[67,'a'],S]]]
$.n in [1] or 9 in $.l → [17,[9,N,[126,[1]]],[9,9,L]]
$.f in [1, 2.5] and $.f > 1.0 → [16,[9,F,[126,[1,2.5f]]],[3,F,1f]]
$.s =~ /^a\/b/ims → [127,1,3,[16,'^a\/b',7],S]
not($.x) and exclusive($.x, unknown) → [16,[18,[81,1,x]],[19,[81,1,x],[0]]]
$.n:INT == $.o → [1,N,[81,2,o]]
$.n == 1 or $.n:LOCAL:STRING == 'a' → [17,[1,N,1],[1,[81,3,n],'a']]
$.'in' > 1 and $."a\n" > 1 → [16,[3,[81,2,in],1],[3,[81,2,a\n],1]]
$.x.exists() and $.x.type() == GEO → [16,[2,[82,x],0],[1,[82,x],23]]
let(x = $.n, y = ${x}) then (${y} + 1) → [125,x,N,y,[124,x],[20,[124,y],1]]
when($.n > 1 => $.s, true => error, default => 'a') → [123,[3,N,1],S,true,[0],'a']
abs($.n) + countOneBits(1) + findBitLeft(value: true, x: 2) → [20,[27,N],[39,1],[40,2,true]]
pow(exponent: 2.0, base: $.f) + log(value: 8.0, base: 2.0) → [20,[24,F,2f],[25,8f,2f]]
floor(ceil($.f)).toInt().toInt().toFloat().toString() → [99,[31,[30,[28,[29,F]]]]]
$.s:STRING.toInt() + $.s.toFloat().toInt() → [20,[127,2,3,[7],S],[30,[127,7,3,[8],S]]]
$.digestModulo(3) + $.deviceSize() + $.ttl():INT + $.key() → [20,[64,3],[65],[69],[80,2]]
$.m.k.[-1]:INT → [127,2,0,[255,[34,'k'],[19,7,-1]],M]
$.m.5.'a b'.{@x'01'}.{#1}.{=v}.{2}:BOOL → [127,1,0,[255,[34,5,34,'a b',34,x01,33,1,35,'v'],[98,7,2]],M]
$.m.{@key} == 1 → [1,[127,2,0,[97,7,'key'],M],1]
$.l.[1:3] → [127,4,0,[24,7,1,2],L]
$.l.[3:1] → [127,4,0,[24,7,3,0],L]
$.l.[:2] → [127,4,0,[24,7,0,2],L]
$.l.[!-2:] → [127,4,0,[24,65543,-2],L]
$.l.[#-3:-1] → [127,4,0,[26,7,-3,2],L]
$.l.[#-1:1~5] → [127,4,0,[27,7,5,-1,3],L]
$.l.[=:INF].getRanks():REVERSE → [127,4,0,[25,4,nil,inf],L]
$.l.[=5].getIndexes() → [127,2,0,[20,1,5],L]
$.l.[=5,].count() → [127,2,0,[23,5,[126,[5]]],L]
$.l.[=5].count() → [127,2,0,[255,[19,5],[253]],L]
$.l:LIST.count() + $.m.k:MAP.count() → [20,[127,2,0,[16],L],[127,2,0,[255,[34,'k'],[96]],M]]
$.m.{0:1~b}.getKeys() → [127,4,0,[109,6,'b',0,2],M]
$.m.{#0:~1}.getMaps() → [127,5,0,[110,17,1,0],M]
$.m.{@a:}.getMaps():UNORDERED → [127,5,0,[103,16,'a'],M]
$.m.{!@a,}.count() → [127,2,0,[107,65541,[126,['a']]],M]
$.m.{=1,2}.exists() → [127,1,0,[108,13,[126,[1,2]]],M]
$.l.[!0:2].remove() → [127,4,64,[37,65536,0,2],L]
$.m.a.b.remove():NO_FAIL → [127,5,64,[255,[1,34,'a'],[76,0,'b']],M]
$.l:LIST.*[?(@ > 4)] → [127,4,0,[254,[4,[3,[122,2,1],4]],1],L]
$.m:MAP.*[?(@key == @)]:NO_FAIL → [127,4,0,[254,[4,[1,[122,3,0],[122,3,1]]],17],M]
$.m:MAP.*[?(@index > 0 and @.k > 1)].count() → [127,2,0,[254,[4,[16,[3,[122,2,2],0],[3,[127,2,0,[97,7,'k'],[122,5,1]],1]]],10],M]
$.l:LIST.*[?(@.toInt() > 1 and @ < 2.0)].exists() → [127,1,0,[254,[4,[16,[3,[30,[122,7,1]],1],[5,[122,7,1],2f]]],11],L]
$.l:LIST.*[?(@.*.count() > 1)] → [127,4,0,[254,[4,[3,[127,2,0,[254,[4,true],10],[122,4,1]],1]],1],L]
$.m.{@a,b}&[?(@ > 1)].getKeyValues() → [127,4,0,[254,[42,['a','b'],516,[3,[122,2,1],1]],3],M]
$.l.[!1:3].k.getTree() → [127,4,0,[254,[1048,[1,2],34,'k'],0],L]
$.m.k.*.remove() → [127,5,64,[254,[34,'k',4,true],4,[100]],M]
$.m.k.modify(@ + 1):NO_FAIL → [127,5,64,[254,[34,'k'],20,[20,[122,2,1],1]],M]
$.m.b.add(5) → [127,5,64,[73,'b',5],M]
$.m.b.setTo([1]) → [127,5,64,[67,'b',[126,[1]]],M]
$.m:KEY_ORDERED:PERSIST_INDEX.b.insert(1):NO_FAIL → [127,5,64,[67,'b',1,1,5],M]
$.m.a:KEY_VALUE_ORDERED.b.update(1) → [127,5,64,[255,[98,'a'],[67,'b',1,3,2]],M]
$.m.a:KEY_ORDERED.b:SORTED.append(1):ADD_UNIQUE → [127,5,64,[255,[98,'a',162,'b'],[1,1,1,1]],M]
$.l:LIST.[0]:INT.setTo(9) → [127,4,64,[9,0,9,2],L]
$.l:UNSORTED_PAD.[9].insert(9) → [127,4,64,[3,9,9],L]
$.l.[0].add(1) → [127,4,64,[12,0,1,0,2],L]
$.l.[0].insertItems([1]):PARTIAL → [127,4,64,[4,0,[126,[1]],14],L]
$.l.[0].insertItems({}:UNORDERED) → [127,4,64,[255,[16,0],[68,{},0,1]],L]
$.m.putItems($.o).count() → [127,2,0,[96],[127,5,64,[68,[81,5,o]],M]]
$.m.updateItems($.m) → [127,5,64,[68,M,0,2],M]
$.l.appendItems($.l).sort():DROP_DUPS.join(',') → [127,3,0,[28,','],[127,4,64,[13,2],[127,4,64,[2,L],L]]]
$.l.clear() → [127,4,64,[11],L]
$.m:MAP.clear() → [127,5,64,[75],M]
$.m.k:LIST.clear() → [127,5,64,[255,[34,'k'],[11]],M]
$.m.s.upper():NO_FAIL → [127,5,67,[255,[1,34,'s'],[56]],M]
($.m.s).upper() → [127,3,67,[56],[127,3,0,[97,7,'s'],M]]
$.s.substr(to: 2, from: 1).find(needle: 'a') → [127,2,3,[3,'a'],[127,3,3,[1,1,2],S]]
$.s.replaceAll(find: 'a', replace: 'b') → [127,3,67,[55,[126,['a','b']]],S]
$.s.regexReplace(pattern: /a/gi, replace: 'b') → [127,3,67,[66,[126,['a','b']],17],S]
$.b.bitGetInt(offset: 0, size: 8, signed: true) → [127,2,1,[54,0,8,1],B]
$.b.bitAdd(offset: 0, size: 8, value: 1, signed: true) → [127,6,65,[10,0,8,1,0,1],B]
$.b.bitNot(offset: 0, size: 8):PARTIAL:NO_FAIL → [127,6,65,[7,0,8,12],B]
$.m.k.bitCount(offset: 0, size: 8) → [127,2,1,[51,0,8],[127,6,0,[97,7,'k'],M]]
x'01'.b64Encode() → [127,3,1,[55],x01]
$.h.hllUnionCount($.o) → [127,2,2,[52,[81,9,o]],H]
$.h.hllAdd([1]):NO_FAIL → [127,9,66,[1,[126,[1]],-1,-1,4],H]
$.h.hllInit(indexBits: 8) → [127,9,66,[0,8],H]
`

func TestEmittedExpressions(t *testing.T) {
	for _, row := range rows(emitted) {
		p, err := Compile(row[0], Value)
		if assert.NoError(t, err, row[0]) {
			assert.Equal(t, abbreviations.Replace(row[1]), show(p.Expression), row[0])
		}
	}
}

func TestTextsForElements(t *testing.T) {
	require.Equal(t, "[3,[122,2,1],1]", show(mustCompile(t, "@ > 1", ElementFilter).Expression))
	require.Equal(t, "[22,[122,7,1],2f]", show(mustCompile(t, "@ * 2.0", ElementValue).Expression))
	_, err := Compile("@ + 1", ElementFilter)
	require.ErrorContains(t, err, "expected BOOL")
}

// A sample is a generated text, with the expression that was built for it by hand.
type sample struct {
	text, want string
	precedence int
	code       int // of its outermost operator
}

type sampler struct{ *rand.Rand }

type sampleOperator struct {
	symbol           string
	precedence, code int
}

var (
	logicOperators      = []sampleOperator{{"or", 1, 17}, {"and", 2, 16}}
	comparisonOperators = []sampleOperator{
		{"==", 3, 1}, {"!=", 3, 2}, {">", 3, 3}, {">=", 3, 4}, {"<", 3, 5}, {"<=", 3, 6},
	}
	integerOperators = []sampleOperator{
		{"|", 4, 33}, {"^", 5, 34}, {"&", 6, 32}, {"<<", 7, 36}, {">>>", 7, 37}, {">>", 7, 38},
		{"+", 8, 20}, {"-", 8, 21}, {"*", 9, 22}, {"/", 9, 23}, {"%", 9, 26},
	}
)

const operandPrecedence = 11

func operandSample(text, want string) sample { return sample{text, want, operandPrecedence, -1} }

// join writes parentheses only where they are needed, apart from a few at random.
func (r sampler) join(operators []sampleOperator, left, right sample) sample {
	op := operators[r.IntN(len(operators))]
	text := func(s sample, least int) string {
		if s.precedence < least || r.IntN(10) == 0 {
			return "(" + s.text + ")"
		}
		return s.text
	}
	args := func(s sample, flattened string) string {
		if s.code == op.code && strings.Contains(flattened, " "+op.symbol+" ") {
			return s.want[len("[20,") : len(s.want)-1]
		}
		return s.want
	}
	space := []string{" ", "\n", " /* c */ "}[r.IntN(3)]
	return sample{
		text(left, op.precedence) + space + op.symbol + space + text(right, op.precedence+1),
		fmt.Sprintf("[%d,%s,%s]", op.code, args(left, " and or + * & | ^ - / "), args(right, " and or + * & | ^ ")),
		op.precedence, op.code,
	}
}

func (r sampler) integer(depth int) sample {
	n := r.IntN(600) - 300
	switch r.IntN(4 + 5*min(depth, 1)) {
	case 0:
		return operandSample(fmt.Sprint(n), fmt.Sprint(n))
	case 1:
		return operandSample("$.n:INT", "[81,2,n]")
	case 2:
		return operandSample(fmt.Sprintf("$.m.k.[#%d]:INT", n),
			fmt.Sprintf("[127,2,0,[255,[34,'k'],[21,7,%d]],[81,5,m]]", n))
	case 3:
		return operandSample(fmt.Sprintf("$.l.[=%d:].count()", n), fmt.Sprintf("[127,2,0,[25,5,%d],[81,4,l]]", n))
	case 4:
		condition := r.boolean(depth - 1)
		a, b := r.integer(depth-1), r.integer(depth-1)
		return operandSample(fmt.Sprintf("when(%s => %s, default => %s)", condition.text, a.text, b.text),
			fmt.Sprintf("[123,%s,%s,%s]", condition.want, a.want, b.want))
	}
	return r.join(integerOperators, r.integer(depth-1), r.integer(depth-1))
}

func (r sampler) boolean(depth int) sample {
	switch r.IntN(2 + 3*min(depth, 1)) {
	case 0:
		return operandSample("$.x.exists()", "[2,[82,x],0]")
	case 1:
		return r.join(comparisonOperators, r.integer(depth), r.integer(depth))
	case 2:
		inner := r.boolean(depth - 1)
		return operandSample("not("+inner.text+")", "[18,"+inner.want+"]")
	}
	return r.join(logicOperators, r.boolean(depth-1), r.boolean(depth-1))
}

func TestGeneratedTextsEqualHandBuiltExpressions(t *testing.T) {
	r := sampler{seed.Rand(t)}
	for range 2000 {
		s := r.boolean(4)
		require.Equal(t, s.want, show(mustCompile(t, s.text, Query).Expression), s.text)
	}
}
