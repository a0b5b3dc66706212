// Package doctor diagnoses problems with mail flow, in the cluster and in the network around it. It
// reads the other parts of the node and changes nothing.
//
// checks.go lists the checks of the core. A feature declares its own in its feature.Part.
// Those of the older features are here too, because the released [New] runs them without any feature.
// A Part with "None: feature.Findings" may therefore still have checks in this package.
package doctor
