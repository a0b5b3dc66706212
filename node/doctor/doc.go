// Package doctor diagnoses problems with mail flow, in the cluster and in the network around it. It
// reads the other parts of the node and changes nothing.
//
// checks.go lists the checks of the core. A feature declares its own in its feature.Part.
// Some features have theirs here, so a Part with "None: feature.Findings" may still be checked.
package doctor
