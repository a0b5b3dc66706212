package web

// singlePrefix begins the catalogue key of a text's variant for an installation with one node. These
// variants do without the terms of a cluster.
const singlePrefix = "single."

// variant returns the key of the text that the visitor should read in place of key.
func (v *Visit) variant(key string) string {
	if v.single && catalogues()[english].Texts[singlePrefix+key] != "" {
		return singlePrefix + key
	}
	return key
}

// Clustered reports whether there are several nodes, so that their names and roles mean something.
func (p pageContext) Clustered() bool { return !p.single }

// HostNames replaces the IDs of nodes in a text by their host names.
func (p pageContext) HostNames(text string) string { return p.withHostNames(text) }

func (v *Visit) withHostNames(text string) string {
	if v.shell == nil || v.shell.hostNames == nil {
		return text
	}
	return v.shell.hostNames(text)
}
