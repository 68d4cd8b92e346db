// Package sentinel simulates fleets of three or five Sentinels over one to three servers.
//
// Each Sentinel is the real state machine under the real daemon.Driver; only its daemon.System is simulated. Each
// server comes from the simulation of replication: a real repl.Node that exchanges real protocol bytes with the others.
// So the invariants of that simulation are checked here too. What remains a model is how a server or a Sentinel runs
// the commands of a Sentinel, such as MULTI and CLIENT PAUSE. Those commands and their replies travel as values.
//
// Each seed has four acts: random faults of every kind, a planned failover under writes, the loss of the primary
// together with a minority of the Sentinels, and an operator's failover of a primary that does not cooperate. After
// each act the fleet has to agree on one primary. A scenario of its own asks for planned failovers while the replicas
// lag or refuse, with short and long timeouts.
//
// A Sentinel that cannot save votes as a last resort. The invariants about votes excuse a vote only if its save has
// really failed, after the primary had been down for a second. Only an epoch with such a vote may have two primaries.
package sentinel
