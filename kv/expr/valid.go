package expr

// isJSON reports whether doc is a single JSON value according to RFC 8259. The levels argument is the maximum
// nesting depth of arrays and objects. Strings do not have to be valid UTF-8.
func isJSON(doc []byte, levels int) bool {
	end := checkValue(doc, skipSpace(doc, 0), levels)
	return end >= 0 && skipSpace(doc, end) == len(doc)
}

// checkValue validates the value that starts at offset i. It returns the offset after the value, or -1 if the
// value is malformed. The other check functions in this file return the same.
func checkValue(doc []byte, i, levels int) int {
	switch at(doc, i) {
	case '"':
		return checkString(doc, i)
	case '{':
		end, _ := checkObject(doc, i, levels, "")
		return end
	case '[':
		return checkArray(doc, i, levels)
	case 't':
		return checkWord(doc, i, "true")
	case 'f':
		return checkWord(doc, i, "false")
	case 'n':
		return checkWord(doc, i, "null")
	}
	return checkNumber(doc, i)
}

// checkObject validates an object like checkValue. It also returns the offset of the value of the first
// member with the given name, or -1 if there is none.
func checkObject(doc []byte, i, levels int, name string) (end, start int) {
	if levels <= 0 {
		return -1, -1
	}
	start = -1
	i = skipSpace(doc, i+1)
	if at(doc, i) == '}' {
		return i + 1, start
	}
	for at(doc, i) == '"' {
		var wanted bool
		// fast path: no escapes or whitespace
		if quote := skipPlain(doc, i+1); at(doc, quote) == '"' && at(doc, quote+1) == ':' {
			wanted = string(doc[i+1:quote]) == name
			i = skipSpace(doc, quote+2)
		} else {
			quote, _ = closingQuote(doc, i)
			wanted = unescapesTo(doc[i+1:quote], name)
			i = checkName(doc, i)
		}
		if wanted && start < 0 {
			start = i
		}
		i = checkValue(doc, i, levels-1)
		if i < 0 {
			break
		}
		i = skipSpace(doc, i)
		switch at(doc, i) {
		case '}':
			return i + 1, start
		case ',':
			i = skipSpace(doc, i+1)
		default:
			return -1, -1
		}
	}
	return -1, -1
}

func checkArray(doc []byte, i, levels int) int {
	if levels <= 0 {
		return -1
	}
	i = skipSpace(doc, i+1)
	if at(doc, i) == ']' {
		return i + 1
	}
	for {
		if i = checkValue(doc, i, levels-1); i < 0 {
			return -1
		}
		switch i = skipSpace(doc, i); at(doc, i) {
		case ']':
			return i + 1
		case ',':
			i = skipSpace(doc, i+1)
		default:
			return -1
		}
	}
}

// checkName validates a member name and its colon, and returns the offset of the member's value.
func checkName(doc []byte, i int) int {
	if at(doc, i) != '"' {
		return -1
	}
	if i = checkString(doc, i); i < 0 {
		return -1
	}
	if i = skipSpace(doc, i); at(doc, i) != ':' {
		return -1
	}
	return skipSpace(doc, i+1)
}

func checkString(doc []byte, i int) int {
	for i++; ; {
		if i = skipPlain(doc, i); at(doc, i) == '"' {
			return i + 1
		}
		_, size := escapeAt(doc, i)
		if size == 0 {
			return -1
		}
		i += size
	}
}

func checkWord(doc []byte, i int, word string) int {
	if end := i + len(word); end <= len(doc) && string(doc[i:end]) == word {
		return end
	}
	return -1
}

func checkNumber(doc []byte, i int) int {
	if at(doc, i) == '-' {
		i++
	}
	if at(doc, i) == '0' {
		i++
	} else {
		i = checkDigits(doc, i)
	}
	if at(doc, i) == '.' {
		i = checkDigits(doc, i+1)
	}
	if c := at(doc, i); c == 'e' || c == 'E' {
		if sign := at(doc, i+1); sign == '+' || sign == '-' {
			i++
		}
		i = checkDigits(doc, i+1)
	}
	return i
}

func checkDigits(doc []byte, i int) int {
	if !isDigit(at(doc, i)) {
		return -1
	}
	for isDigit(at(doc, i)) {
		i++
	}
	return i
}

func isDigit(c byte) bool { return c-'0' < 10 }
