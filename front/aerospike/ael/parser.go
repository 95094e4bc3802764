package ael

import (
	"slices"
	"strings"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/release"
)

// A parser builds the syntax tree by recursive descent.
type parser struct {
	lexer     lexer
	token     token // the next token
	end       int   // end offset of the last token consumed
	nesting   int
	nodes     int
	variables int
	validator bins.Validator
	reserve   func(bytes int) bool
}

func parse(text string, level int32, reserve func(bytes int) bool) node {
	p := parser{lexer: lexer{text: text}, reserve: reserve}
	p.validator.Level13 = !release.OriginalResults.In(level)
	if !reserve(memoryPerByte * len(text)) {
		panic(noMemory{})
	}
	p.advance()
	tree := p.expression()
	if p.token.kind != endToken {
		p.expected("an operator or the end of the text")
	}
	return tree
}

// advance consumes the next token and returns it.
func (p *parser) advance() token {
	t := p.token
	p.end, p.token = t.to, p.lexer.next()
	return t
}

// nameBefore reports whether the next two tokens are a name followed by the given symbol.
func (p *parser) nameBefore(symbol string) bool {
	return p.token.kind == nameToken && p.peek().is(symbol)
}

// peek returns the token after the next one.
func (p *parser) peek() token {
	ahead := p.lexer
	return ahead.next()
}

func (p *parser) accept(symbol string) bool {
	if !p.token.is(symbol) {
		return false
	}
	p.advance()
	return true
}

func (p *parser) expect(symbol string) {
	if !p.accept(symbol) {
		p.expected(`"` + symbol + `"`)
	}
}

func (p *parser) expected(what string) {
	if p.token.is("=") {
		failAt(p.token.span, `expected %s, found "="; use == to compare`, what)
	}
	failAt(p.token.span, "expected %s, found %v", what, p.token)
}

// more consumes either the comma between two items or the closing bracket, and reports whether another item
// follows.
func (p *parser) more(closing string) bool {
	if p.accept(closing) {
		return false
	}
	if !p.accept(",") {
		p.expected(`"," or "` + closing + `"`)
	}
	return true
}

// count counts one more node and enforces maxNodes. It reserves memory for nodes in batches.
func (p *parser) count(at span) {
	const batch = 64
	if p.nodes%batch == 0 && !p.reserve(batch*memoryPerNode) {
		panic(noMemory{})
	}
	p.nodes++
	if p.nodes > maxNodes {
		failAt(at, "an expression may have at most %d operands, operators and steps", maxNodes)
	}
}

// finish sets the span and height of node n. The span runs from the given offset to the end of the last token
// consumed. The variadic arguments are the node's children. The height limit is enforced here because
// left-associative operators and chained calls deepen the tree without any recursion in the parser.
func (p *parser) finish(n node, from int, below ...node) node {
	info := n.info()
	info.span = span{from, p.end}
	for _, child := range below {
		if child != nil {
			info.height = max(info.height, child.info().height+1)
		}
	}
	if info.height > maxNesting {
		failAt(info.span, "an expression may be nested at most %d levels deep", maxNesting)
	}
	p.count(info.span)
	return n
}

func (p *parser) expression() node { return p.binary(1) }

// nested increments the parser's recursion depth and enforces maxNesting. The caller must decrement p.nesting
// before it returns.
func (p *parser) nested() {
	p.nesting++
	if p.nesting > maxNesting {
		failAt(p.token.span, "an expression may be nested at most %d levels deep", maxNesting)
	}
}

// binary parses an expression whose binary operators all have at least the given precedence.
func (p *parser) binary(least int) node {
	p.nested()
	from := p.token.from
	left := p.prefixed()
	for compared := false; ; {
		op, ok := binaryOperators[p.token.text]
		if !ok || op.precedence < least {
			p.nesting--
			return left
		}
		if op.precedence == comparisonPrecedence && compared {
			failAt(p.token.span, `comparisons cannot be chained: expected "and" or "or", found %v`, p.token)
		}
		compared = op.precedence == comparisonPrecedence
		name := p.advance().text
		var right node
		switch {
		case name == "=~":
			right = p.regex("ims")
		case op.precedence == powerPrecedence:
			right = p.binary(op.precedence)
		default:
			right = p.binary(op.precedence + 1)
		}
		if chain, ok := left.(*operation); ok && chain.function == op.function && op.chains != noChain {
			chain.args = append(chain.args, right)
			p.finish(chain, from, right)
		} else {
			left = p.finish(&operation{name: name, function: op.function, args: []node{left, right}}, from, left, right)
		}
	}
}

func (p *parser) prefixed() node {
	f := prefixOperators[p.token.text]
	if f == nil {
		return p.operand()
	}
	p.nested()
	sign := p.advance()
	arg := p.prefixed()
	p.nesting--
	return p.finish(&operation{name: sign.text, function: f, args: []node{arg}}, sign.from, arg)
}

// operand parses an operand, including any path steps and method calls that this kind of operand allows.
func (p *parser) operand() node {
	t := p.token
	var n node
	switch {
	case p.accept("("):
		n = p.expression()
		p.expect(")")
		return p.calls(p.path(n, t.from), t.from)
	case p.accept("$."):
		if !p.nameBefore("(") {
			return p.calls(p.path(p.bin(t.from), t.from), t.from)
		}
		n = p.fact(t.from)
	case t.is("@"), t.is("@key"), t.is("@index"):
		n = &element{name: p.advance().text}
		n.info().declared = p.typeSuffix()
		if p.finish(n, t.from).info().declared == 0 {
			return p.calls(p.path(n, t.from), t.from)
		}
	case t.kind == nameToken:
		return p.calls(p.function(), t.from)
	case t.kind == bytesToken:
		return p.calls(p.literal(), t.from)
	case t.is("not"):
		n = p.function()
	case t.is("let"):
		n = p.let()
	case t.is("when"):
		n = p.when()
	case t.is("unknown"), t.is("error"):
		n = p.finish(&operation{name: p.advance().text, function: unknown}, t.from)
	case t.kind == variableToken:
		n = p.finish(&variable{name: strings.Trim(p.advance().text, "${}")}, t.from)
	default:
		n = p.literal()
	}
	if p.token.is(".") {
		failAt(p.token.span, "expected an operator; to apply a step or method, put the operand in parentheses")
	}
	return n
}

func (p *parser) bin(from int) node {
	b := &bin{name: p.token.text}
	switch p.token.kind {
	case stringToken:
		b.name = unquoted(p.token)
	case nameToken:
	default:
		p.expected("the name of a bin (quote it if it is a reserved word)")
	}
	if b.name == "" || len(b.name) > maxBinLen || strings.Contains(b.name, "\x00") {
		failAt(p.token.span, "expected a bin name of 1 to %d bytes, none of them zero", maxBinLen)
	}
	p.advance()
	if p.token.is(":") && p.peek().is("LOCAL") {
		p.advance()
		p.advance()
		b.local = true
		if !p.token.is(":") || typeNames[p.peek().text] == 0 {
			p.expected("a type after :LOCAL, such as :INT")
		}
	}
	b.declared, b.flags = p.suffixes()
	return p.finish(b, from)
}

func (p *parser) fact(from int) node {
	name := p.advance()
	f := facts[name.text]
	if f == nil {
		failAt(name.span, "unknown function $.%s()%s", name.text, suggestion(name.text, facts))
	}
	n := &operation{name: name.text, function: f, args: p.arguments(name, f.params, false)}
	if name.text == "digestModulo" && int32(n.args[0].(*literal).number) == 0 {
		failAt(n.args[0].info().span, "expected an integer whose low 32 bits are not all zero")
	}
	n.declared = p.typeSuffix()
	return p.finish(n, from, n.args...)
}

func (p *parser) function() node {
	name := p.advance()
	f := functions[name.text]
	switch {
	case name.kind == nameToken && !p.token.is("("):
		failAt(name.span, "expected an operand, found %v; write $.%[2]s for a bin or '%[2]s' for a string", name, name.text)
	case name.text == "geoJson":
		return p.geoJSON(name.from)
	case f == nil:
		failAt(name.span, "unknown function %s()%s", name.text, suggestion(name.text, functions))
	}
	args := p.arguments(name, f.params, f.variadic)
	return p.finish(&operation{name: name.text, function: f, args: args}, name.from, args...)
}

// arguments parses the arguments of a function or method, and returns them in the order of params.
func (p *parser) arguments(of token, params []parameter, variadic bool) []node {
	p.expect("(")
	args := make([]node, len(params))
	position, sawName := 0, false
	for more := !p.accept(")"); more; more = p.more(")") {
		i, at := position, p.token
		switch {
		case p.nameBefore(":"):
			i = slices.IndexFunc(params, func(param parameter) bool { return param.name == at.text })
			if i < 0 || args[i] != nil {
				failAt(at.span, "unknown or repeated argument %v: expected %s", at, signature(of.text, params))
			}
			p.advance()
			p.advance()
			sawName = true
		case variadic && i >= len(params):
			args = append(args, p.expression())
			continue
		case sawName || i >= len(params) || params[i].name != "":
			failAt(at.span, "unexpected argument: expected %s", signature(of.text, params))
		default:
			position++
		}
		args[i] = p.argument(params[i])
	}
	for i, param := range params {
		if args[i] == nil && !param.optional {
			failAt(span{of.from, p.end}, "missing argument: expected %s", signature(of.text, params))
		}
	}
	if slices.Equal(params, []parameter{patternArg, replaceArg}) {
		p.checkReplacement(args[0].(*regex), args[1].(*literal))
	}
	return args
}

func (p *parser) argument(param parameter) node {
	if param == patternArg {
		return p.regex("imsg")
	}
	arg := p.expression()
	if _, ok := arg.(*literal); param.literal && !ok {
		failAt(arg.info().span, "expected a literal of type %v", param.types)
	}
	return arg
}

// signature formats the signature of a function or method for an error message.
func signature(name string, params []parameter) string {
	words := make([]string, len(params))
	for i, param := range params {
		words[i] = "a value"
		if param.types != 0 {
			words[i] = param.types.String()
		}
		if param.name != "" {
			words[i] = param.name + ": " + words[i]
		}
		if param.optional {
			words[i] = "[" + words[i] + "]"
		}
	}
	return name + "(" + strings.Join(words, ", ") + ")"
}

// suggestion returns a hint to append to an error about an unknown name, if a known name differs from it only
// in case. Otherwise it returns "".
func suggestion[T any](name string, known map[string]T) string {
	for other := range known {
		if strings.EqualFold(name, other) {
			return ": expected " + other + "()"
		}
	}
	return ""
}

func (p *parser) let() node {
	from, n := p.advance().from, new(let)
	p.expect("(")
	for more := true; more; more = p.more(")") {
		if p.token.kind != nameToken {
			p.expected("the name of a variable")
		}
		p.variables++
		if p.variables > maxVariables {
			failAt(p.token.span, "an expression may have at most %d variables", maxVariables)
		}
		n.names = append(n.names, p.advance())
		p.expect("=")
		n.values = append(n.values, p.expression())
	}
	p.expect("then")
	p.expect("(")
	n.body = p.expression()
	p.expect(")")
	return p.finish(n, from, append(slices.Clip(n.values), n.body)...)
}

func (p *parser) when() node {
	from, n := p.advance().from, new(when)
	p.expect("(")
	for len(n.conditions) == 0 || !p.accept("default") {
		n.conditions = append(n.conditions, p.expression())
		p.expect("=>")
		n.results = append(n.results, p.expression())
		if !p.accept(",") {
			p.expected(`"," and a further case or "default"`)
		}
	}
	p.expect("=>")
	n.results = append(n.results, p.expression())
	p.expect(")")
	return p.finish(n, from, slices.Concat(n.conditions, n.results)...)
}
