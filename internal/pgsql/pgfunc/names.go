package pgfunc

// Names returns the names of the catalogue's functions, without operators, in no particular order.
func Names() (names []string) {
	for name := range overloads {
		if plainName.MatchString(name) {
			names = append(names, name)
		}
	}
	return names
}

// Overloads returns the forms of a function. The caller must not modify them.
func Overloads(name string) []Overload { return overloads[name] }
