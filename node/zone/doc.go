// Package zone generates the DNS records that hosted domains must publish, checks them against the
// live DNS, and rotates DKIM keys.
//
// One advice decides the value of each record, and whether it must wait (advice.go). It knows the domain's
// other servers and its present records (survey.go). The printed records, the check, the served MTA-STS
// policy and the publishing all follow it.
//
// For a zone with a DNS provider it also publishes the records. A planner compares them with the
// zone (plan.go), and an administrator applies the plan (publish.go). From then on the leader
// changes only DKIM records and the id of the MTA-STS policy by itself (upkeep.go).
package zone
