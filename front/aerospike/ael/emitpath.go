package ael

// Opcodes of the list and map operations that are not listed in a selector.
const (
	listAppend      = 1
	listAppendItems = 2
	listInsert      = 3
	listInsertItems = 4
	listSet         = 9
	listClear       = 11
	listIncrement   = 12
	listSort        = 13
	listSize        = 16
	listJoin        = 28
	mapPut          = 67
	mapPutItems     = 68
	mapIncrement    = 73
	mapClear        = 75
	mapSize         = 96
	containerSize   = 253
	selectInPath    = 254
	inPath          = 255
)

// Flag bits for return types, step kinds, selections and writes.
const (
	returnInverted = 0x10000
	stepInverted   = 0x400
	stepCreates    = 0x40
	selectChange   = 4
	selectNoFail   = 0x10
	listBounded    = 2
	mapCreateOnly  = 1
	mapUpdateOnly  = 2
)

var (
	// returnTypes and selections map a path's method to the code that specifies what the path returns.
	// returnTypes is for paths that compile to a plain list or map operation, and selections is for paths that
	// compile to a selection.
	returnTypes = map[string]int{
		"": 7, "exists": 13, "count": 5, "getKeys": 6, "getMaps": 17, "getIndexes": 1, "getRanks": 3, "remove": 0,
	}
	selections = map[string]int{
		"": 1, "exists": 11, "count": 10, "getKeys": 2, "getKeyValues": 3, "getTree": 0,
		"remove": selectChange, "modify": selectChange,
	}

	// containerFlags holds the write flags for lists and maps, and blobFlags the write flags for bit and HLL
	// operations.
	containerFlags = map[string]int{addUnique: 1, noFail: 4, partial: 12}
	blobFlags      = map[string]int{createOnly: 1, updateOnly: 2, noFail: 4, partial: 8}
)

func (s suffixes) bits(meanings map[string]int) (bits int) {
	for _, flag := range s {
		bits |= meanings[flag.text]
	}
	return bits
}

// withOptions appends optional integers to args, without trailing zeros.
func withOptions(args []form, options ...int) []form {
	for len(options) > 0 && options[len(options)-1] == 0 {
		options = options[:len(options)-1]
	}
	for _, option := range options {
		args = append(args, integer(option))
	}
	return args
}

func emitPath(p *path) form {
	name := p.name()
	if root, ok := p.root.(*bin); ok && len(p.steps) == 0 {
		switch particle := expression(codeBinType, identifier(root.name)); name {
		case "type":
			return particle
		case "exists":
			return expression(codeNotEqual, particle, integer(0))
		}
	}
	root := emit(p.root)
	switch {
	case p.selects:
		return p.apply(root, moduleContainers, p.selection())
	case p.call == nil || p.call.family == readFamily:
		return p.apply(root, moduleContainers, p.wrap(p.read()))
	case name == "clear" && !p.target.types().single():
		return p.clearEither(root)
	case p.call.family == conversionFamily:
		return convert(root, p.target.types(), p.call.result)
	case p.call.family == stringFamily:
		return p.apply(root, moduleStrings, p.wrap(p.call.onString()))
	case p.call.family == bitsFamily:
		return p.apply(root, moduleBits, p.call.onBits())
	case p.call.family == sketchFamily:
		return p.apply(root, moduleSketches, p.call.onSketch())
	}
	return p.apply(root, moduleContainers, p.wrap(p.onContainer()))
}

func (p *path) apply(root form, module int, operation form) form {
	if p.call != nil && p.call.changes {
		module |= moduleChanges
	}
	return callOn(root, typeOf(p), module, operation)
}

// wrap makes an operation apply to a nested value, by enclosing the operation in the path steps that lead to the
// value.
//
// In the encoding, a step's order bits have two meanings. They describe the ordering of the parent container,
// and if any are set, the step creates its child when the child is missing. An order suffix therefore sets bits
// on two steps: the step that has the suffix, and the next step.
func (p *path) wrap(operation form) form {
	if p.wrapped == 0 {
		return operation
	}
	var steps []form
	if p.flags().has(noFail) {
		steps = append(steps, integer(1))
	}
	for i, s := range p.steps[:p.wrapped] {
		bits := p.flagsBefore(i).order().stepBits
		if bits == 0 && s.flags.order().of != 0 {
			bits = stepCreates
		}
		steps = append(steps, integer(s.kind|bits), encoded(s.args[0].packed))
	}
	return request(inPath, list(steps...), operation)
}

func (s *step) arguments() []form {
	args := make([]form, len(s.args))
	for i, arg := range s.args {
		args[i] = encoded(arg.packed)
	}
	return args
}

// read returns the plain list or map operation for a path that does not compile to a selection.
func (p *path) read() form {
	if p.wrapped == len(p.steps) { // count() of a list or map
		switch p.target.types() {
		case listType:
			return request(listSize)
		case mapType:
			return request(mapSize)
		}
		return request(containerSize)
	}
	last := p.last()
	number, returns := last.get, returnTypes[p.name()]
	switch {
	case p.name() == "remove":
		number = last.remove
	case p.flags().has(reverse):
		returns++
	case p.flags().has(unordered):
		returns--
	}
	if last.inverted {
		returns |= returnInverted
	}
	args := last.arguments()
	if last.enumerates {
		args = []form{expression(codeQuote, list(args...))}
	}
	return request(number, append([]form{integer(returns)}, args...)...)
}

// selectionSteps returns the steps of p in the encoding of a selection: a kind and a value for each step.
func (p *path) selectionSteps() (steps []form) {
	for _, s := range p.steps {
		kind, value := s.kind, encoded(trueConstant.packed)
		if s.inverted {
			kind |= stepInverted
		}
		switch {
		case s.filter != nil:
			value = emit(s.filter)
		case s.selector == children:
		case s.multiple:
			value = list(s.arguments()...)
		default:
			value = s.arguments()[0]
		}
		steps = append(steps, integer(kind), value)
	}
	return steps
}

func (p *path) selection() form {
	steps, what := list(p.selectionSteps()...), selections[p.name()]
	if p.flags().has(noFail) {
		what |= selectNoFail
	}
	switch p.name() {
	case "remove":
		return request(selectInPath, steps, integer(what), expression(codeRemove))
	case "modify":
		return request(selectInPath, steps, integer(what), emit(p.call.args[0]))
	}
	return request(selectInPath, steps, integer(what))
}

// clearEither compiles clear() for a value that may be either a list or a map. It uses a selection that
// removes all children. A selection silently ignores a path that does not exist, so unless the noFail flag is
// set, the expression first reads the container's size, which fails for such a path.
func (p *path) clearEither(root form) form {
	if len(p.steps) == maxDepth {
		failAt(p.call.span, "expected :LIST or :MAP before clear() on a path of %d steps", maxDepth)
	}
	steps := append(p.selectionSteps(), integer(children.kind), encoded(trueConstant.packed))
	removal := request(selectInPath, list(steps...), integer(selectChange), expression(codeRemove))
	if p.flags().has(noFail) {
		return p.apply(root, moduleContainers, removal)
	}
	name := identifier("0") // not a valid AEL name, so it cannot collide
	value := expression(codeVariable, name)
	size := callOn(value, intType, moduleContainers, p.wrap(request(containerSize)))
	found := expression(codeGreaterOrEqual, size, integer(0))
	return expression(codeLet, name, root,
		expression(codeWhen, found, p.apply(value, moduleContainers, removal), expression(codeUnknown)))
}

// onContainer returns the compiled operation for a method of entryFamily or containerFamily.
func (p *path) onContainer() form {
	m, container := p.call, p.flagsBefore(p.wrapped)
	args := emitAll(m.args)
	if p.wrapped < len(p.steps) {
		args = append(p.last().arguments(), args...)
	}
	order, flags := container.order().argument, m.flags.bits(containerFlags)
	if p.target.types() == mapType {
		return onMap(m.name, args, order, flags)
	}
	bounded := flags | listBounded
	if container.has(unsortedPad) {
		bounded = flags
	}
	switch m.name {
	case "setTo":
		return request(listSet, withOptions(args, bounded)...)
	case "insert":
		return request(listInsert, withOptions(args, bounded)...)
	case "insertItems":
		return request(listInsertItems, withOptions(args, bounded)...)
	case "add":
		return request(listIncrement, withOptions(args, order, bounded)...)
	case "append":
		return request(listAppend, withOptions(args, order, flags)...)
	case "appendItems":
		return request(listAppendItems, withOptions(args, order, flags)...)
	case "sort":
		return request(listSort, withOptions(args, m.flags.bits(map[string]int{dropDups: 2}))...)
	case "join":
		return request(listJoin, args...)
	}
	return request(listClear)
}

func onMap(method string, args []form, order, flags int) form {
	switch method {
	case "clear":
		return request(mapClear)
	case "add":
		return request(mapIncrement, withOptions(args, order)...)
	case "insert", "insertItems":
		flags |= mapCreateOnly
	case "update", "updateItems":
		flags |= mapUpdateOnly
	}
	if len(args) == 2 { // a key and a value
		return request(mapPut, withOptions(args, order, flags)...)
	}
	return request(mapPutItems, withOptions(args, order, flags)...)
}

func convert(value form, from, to typeSet) form {
	switch {
	case to == stringType:
		return expression(codeToString, value)
	case from == to:
		return value
	case from == stringType && to == intType:
		return callOn(value, to, moduleStrings, request(stringToInt))
	case from == stringType:
		return callOn(value, to, moduleStrings, request(stringToFloat))
	case to == intType:
		return expression(codeToInt, value)
	}
	return expression(codeToFloat, value)
}

func (m *call) onString() form {
	args := emitAll(m.args)
	switch m.name {
	case "replace", "replaceAll":
		args = []form{expression(codeQuote, list(args...))}
	case "regexReplace":
		args = []form{expression(codeQuote, list(args...)), integer(int(m.args[0].(*regex).flags))}
	}
	return request(m.number, args...)
}

func (m *call) onBits() form {
	args, signed := m.args, 0
	if last := len(args) - 1; last >= 0 && m.params[last] == signedArg {
		if value, ok := args[last].(*literal); ok {
			signed = int(value.number)
		}
		args = args[:last]
	}
	if m.changes {
		return request(m.number, withOptions(emitAll(args), m.flags.bits(blobFlags), signed)...)
	}
	return request(m.number, withOptions(emitAll(args), signed)...)
}

// onSketch returns the compiled operation for an HLL method. If there are flags, omitted arguments are
// encoded as -1 so that the flags are in the right position.
func (m *call) onSketch() form {
	args, flags := emitAll(m.args), m.flags.bits(blobFlags)
	for flags != 0 && len(args) < len(m.params) {
		args = append(args, integer(-1))
	}
	return request(m.number, withOptions(args, flags)...)
}
