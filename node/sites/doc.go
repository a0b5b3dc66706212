// Package sites implements the operations on web sites, and the node services that package hosting
// needs.
//
// Commands, web pages and tokens are all checked by [Service.Authorize]. A deployment is validated,
// built, stored and prepared for its environment before traffic is switched to it. A [Runtime]
// handles the steps that concern applications.
package sites
