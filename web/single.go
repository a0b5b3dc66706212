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
