package commands

// What the tests of package commands_test look at. They cannot be in this one, which metatest imports.

const MaxShown = maxShown

var Audited = audited

func Names() (names []string) {
	for _, c := range table {
		names = append(names, c.Name)
	}
	return names
}
