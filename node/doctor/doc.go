// Package doctor diagnoses problems with mail flow, in the cluster and in the network around it. It
// reads the other parts of the node and changes nothing.
package doctor
