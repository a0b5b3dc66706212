// Package site stores web sites: their host names, environments, deployments, roles and tokens.
//
// A deployment is a list of paths and of bodies in the pack files. It is uploaded as an invisible
// [Draft] by many commands; one command gives it a number, and another switches an environment to
// it. So every node serves either the old files or the new ones, whatever fails in between.
//
// The package writes its own tables, the reference counts of bodies and, through package sql, the
// catalogue rows of the environments' databases. It does not interpret files or rules.
package site
