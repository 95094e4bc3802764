package ael

// Module numbers for call expressions. A call that modifies its receiver also sets moduleChanges.
const (
	moduleContainers = 0
	moduleBits       = 1
	moduleSketches   = 2
	moduleStrings    = 3
	moduleChanges    = 0x40
)

// Opcodes of the string operations that do not correspond to an AEL method.
const (
	stringToInt   = 7
	stringToFloat = 8
	stringMatches = 16
	stringAppend  = 67
)

var elementParts = map[string]int{"@key": 0, "@": 1, "@index": 2}

// emit compiles a type-checked node.
func emit(n node) form {
	var f form
	switch n := n.(type) {
	case *literal:
		f = encoded(n.packed)
		if n.constant.typ == listType {
			f = expression(codeQuote, f)
		}
	case *regex:
		f = encoded(textConstant(stringType, n.pattern).packed)
	case *bin:
		f = expression(codeBin, typeNumber(n), identifier(n.name))
	case *element:
		f = expression(codeElement, typeNumber(n), integer(elementParts[n.name]))
	case *variable:
		f = expression(codeVariable, identifier(n.name))
	case *let:
		var args []form
		for i, name := range n.names {
			args = append(args, identifier(name.text), emit(n.values[i]))
		}
		f = expression(codeLet, append(args, emit(n.body))...)
	case *when:
		var args []form
		for i, condition := range n.conditions {
			args = append(args, emit(condition), emit(n.results[i]))
		}
		f = expression(codeWhen, append(args, emit(n.results[len(n.conditions)]))...)
	case *operation:
		f = emitOperation(n)
	case *path:
		f = emitPath(n)
	}
	return withinLimits(n, f)
}

func withinLimits(n node, f form) form {
	checkSize(n.info().span, f.size)
	if f.depth > maxDepth {
		failAt(n.info().span, "the compiled expression may be nested at most %d levels deep", maxDepth)
	}
	return f
}

func typeNumber(n node) form { return integer(typeOf(n).number()) }

// emitAll compiles nodes, skipping the nil entries that represent omitted arguments.
func emitAll(nodes []node) []form {
	forms := make([]form, 0, len(nodes))
	for _, n := range nodes {
		if n != nil {
			forms = append(forms, emit(n))
		}
	}
	return forms
}

// callOn builds a call expression that applies an operation of the given module to value.
func callOn(value form, result typeSet, module int, operation form) form {
	return expression(codeCall, integer(result.number()), integer(module), operation, value)
}

// operands appends the arguments of n to dst, with chains of the same operator flattened.
func (n *operation) operands(dst []node) []node {
	for _, arg := range n.args {
		if inner, ok := arg.(*operation); ok && inner.function == n.function && n.chains == chainBoth {
			dst = inner.operands(dst)
		} else {
			dst = append(dst, arg)
		}
	}
	return dst
}

func emitOperation(n *operation) form {
	args := emitAll(n.operands(nil))
	switch {
	case n.function == identity:
		return args[0]
	case n.function == negation && typeOf(n) == floatType:
		return expression(n.code, encoded(floatConstant(0).packed), args[0])
	case n.function == negation:
		return expression(n.code, integer(0), args[0])
	case n.code == codeKey:
		return expression(n.code, typeNumber(n))
	case n.name == "=~":
		flags := integer(int(n.args[1].(*regex).flags))
		return callOn(args[0], boolType, moduleStrings, request(stringMatches, args[1], flags))
	case n.name == "+" && typeOf(n) == stringType:
		joined := args[0]
		for _, arg := range args[1:] {
			joined = withinLimits(n, callOn(joined, stringType, moduleStrings|moduleChanges, request(stringAppend, arg)))
		}
		return joined
	}
	return expression(n.code, args...)
}
