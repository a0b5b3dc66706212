package contentline

import "slices"

// Component is a block between BEGIN and END lines.
type Component struct {
	Kind       string // in upper case: VEVENT
	Properties []*Property
	Children   []*Component
}

// Get returns the first property with the given name, or nil.
func (c *Component) Get(name string) *Property {
	for _, p := range c.Properties {
		if p.Name == name {
			return p
		}
	}
	return nil
}

// All returns the properties with any of the given names.
func (c *Component) All(names ...string) (found []*Property) {
	for _, p := range c.Properties {
		if slices.Contains(names, p.Name) {
			found = append(found, p)
		}
	}
	return found
}

// Text returns the unescaped value of the first property with the given name, or "".
func (c *Component) Text(name string) string { return c.Get(name).Text() }

// Add appends a property. The value must already be escaped; see [Escape].
func (c *Component) Add(name, value string) *Property {
	p := &Property{Name: name, Value: value}
	c.Properties = append(c.Properties, p)
	return p
}

// Set replaces all properties of the given name with one, or adds it. The value must be escaped.
func (c *Component) Set(name, value string) *Property {
	at := slices.IndexFunc(c.Properties, func(p *Property) bool { return p.Name == name })
	if at < 0 {
		return c.Add(name, value)
	}
	c.Remove(name)
	c.Properties = slices.Insert(c.Properties, at, &Property{Name: name, Value: value})
	return c.Properties[at]
}

// SetText sets a property to an unescaped text, or removes it if text is empty. If the text is
// unchanged, the parameters are kept.
func (c *Component) SetText(name, text string) {
	if text == "" {
		c.Remove(name)
	} else if text != c.Text(name) {
		c.Set(name, Escape(text))
	}
}

// Remove deletes the properties and children with any of the given names.
func (c *Component) Remove(names ...string) {
	c.Properties = slices.DeleteFunc(c.Properties,
		func(p *Property) bool { return slices.Contains(names, p.Name) })
	c.Children = slices.DeleteFunc(c.Children,
		func(child *Component) bool { return slices.Contains(names, child.Kind) })
}

// CopyFrom replaces the named properties and children with copies of those in other.
func (c *Component) CopyFrom(other *Component, names ...string) {
	c.Remove(names...)
	for _, p := range other.All(names...) {
		c.Properties = append(c.Properties, p.Clone())
	}
	for _, child := range other.Components(names...) {
		c.Children = append(c.Children, child.Clone())
	}
}

// Components returns the children of any of the given kinds.
func (c *Component) Components(kinds ...string) (found []*Component) {
	for _, child := range c.Children {
		if slices.Contains(kinds, child.Kind) {
			found = append(found, child)
		}
	}
	return found
}

// Clone returns a deep copy.
func (c *Component) Clone() *Component {
	clone := &Component{Kind: c.Kind}
	for _, p := range c.Properties {
		clone.Properties = append(clone.Properties, p.Clone())
	}
	for _, child := range c.Children {
		clone.Children = append(clone.Children, child.Clone())
	}
	return clone
}

// Bytes returns the serialised component.
func (c *Component) Bytes() []byte { return c.append(nil) }

func (c *Component) append(to []byte) []byte {
	to = (&Property{Name: "BEGIN", Value: c.Kind}).Append(to)
	for _, p := range c.Properties {
		to = p.Append(to)
	}
	for _, child := range c.Children {
		to = child.append(to)
	}
	return (&Property{Name: "END", Value: c.Kind}).Append(to)
}
