// Package console tests sigrun console against real servers, through its API and in headless Chromium.
//
// security_test.go follows the security model rule by rule. pitfalls_test.go has the mistakes that users of other
// consoles report. The tests with a browser need SIGRUN_TESTS=all, and chromium on the PATH or in SIGRUN_CHROMIUM.
//
// TestLayout checks every screen at the widths of a laptop and a phone, in both themes. With -screenshots DIR it also
// saves pictures of them.
//
// Two tests run only on request:
//
//	-run TestScreenshots -screenshots DIR    pictures of every screen, with the data of a shop under load
//	-run TestBars -keys 10000000             the times and the p99 that docs/internals/console.md gives
package console
