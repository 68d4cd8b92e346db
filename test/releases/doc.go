// Package releases tests that this tree opens what released builds have stored, and works beside the last one.
//
// Each testdata/NAME.tar.zst has a folder for each kind of file, as that release has written it. Beside each folder's
// files lie the replies that the release itself gave about the data, which this tree must repeat.
//
//	kinds_test.go     how each kind is written and opened, with groups_test.go and tools_test.go
//	replies_test.go   the queries that cover a server's content
//	files_test.go     the archives
//	beside_test.go    groups and clusters with members of a released program
//
// docs/internals/recipes.md says how to add a release.
package releases
