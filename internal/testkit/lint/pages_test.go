package lint

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// These tests keep the Markdown pages from going stale: what a page links to or names must exist.

const (
	indexPage = "docs/README.md"
	changelog = "CHANGELOG.md"
)

var (
	fencedBlock  = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	codeSpan     = regexp.MustCompile("``.*?``|`[^`\n]*`")
	linkTarget   = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading      = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor  = regexp.MustCompile(`[^\pL\pN_ -]`)
	quotedPath   = regexp.MustCompile("`(\\w+/[\\w./*-]*)`")
	quotedTest   = regexp.MustCompile("`((?:Test|Fuzz)[A-Z]\\w*)`")
	declaredTest = regexp.MustCompile(`\nfunc ((?:Test|Fuzz)\w+)\(`)
	pageInCode   = regexp.MustCompile(`docs/[\w/-]+\.md`)
)

func TestLinksOfPagesResolve(t *testing.T) {
	root, pages := readPages(t)
	for name, text := range pages {
		for _, link := range relativeLinks(name, text) {
			if !exists(root, link.file) {
				t.Errorf("%s links to %s, which does not exist", name, link.file)
			} else if link.anchor != "" && !slices.Contains(anchors(pages[link.file]), link.anchor) {
				t.Errorf("%s links to #%s, but %s has no such heading", name, link.anchor, link.file)
			}
		}
	}
}

func TestIndexListsEveryPage(t *testing.T) {
	_, pages := readPages(t)
	listed := map[string]bool{indexPage: true}
	for _, link := range relativeLinks(indexPage, pages[indexPage]) {
		listed[link.file] = true
	}
	for name := range pages {
		if strings.HasPrefix(name, "docs/") && !listed[name] {
			t.Errorf("%s does not list %s", indexPage, name)
		}
	}
}

// The pages for users and operators must stay short enough to read. Details belong in the reference or the internals.
func TestUsersPagesAreShort(t *testing.T) {
	const limit = 40_000
	forUsers := regexp.MustCompile(`^(README|SECURITY|docs/(README|guides|using|operating|tools))`)
	root, pages := readPages(t)
	words := 0
	for name := range pages {
		if forUsers.MatchString(name) {
			withCode, err := fs.ReadFile(root, name)
			testkit.NoError(t, err)
			words += len(strings.Fields(string(withCode)))
		}
	}
	if words >= limit {
		t.Errorf("the users' pages have %d words, and must stay under %d", words, limit)
	}
}

// A page gives a path from the root or from internal/. The first element tells it from other words with a slash.
func TestPathsInPagesExist(t *testing.T) {
	root, pages := readPages(t)
	delete(pages, changelog) // the changelog may name paths that no longer exist
	for name, text := range pages {
		for _, file := range captures(quotedPath, text) {
			first, _, _ := strings.Cut(file, "/")
			switch first {
			case "bench", "cmd", "docs", "internal", "packaging", "test":
			default:
				if !exists(root, "internal/"+first) {
					continue
				}
				file = "internal/" + file
			}
			if !exists(root, path.Clean(file)) {
				t.Errorf("%s names %s, which does not exist", name, file)
			}
		}
	}
}

func TestPagesAndCodeNameEachOther(t *testing.T) {
	root, pages := readPages(t)
	delete(pages, changelog)
	tree, err := ReadTree(root)
	testkit.NoError(t, err)

	tests := map[string]bool{}
	for _, file := range tree.Files {
		if file.Test {
			for _, test := range captures(declaredTest, file.text) {
				tests[test] = true
			}
		}
		for _, page := range pageInCode.FindAllString(file.text, -1) {
			if !exists(root, page) {
				t.Errorf("%s names %s, which does not exist", file.Path, page)
			}
		}
	}

	for name, text := range pages {
		for _, test := range captures(quotedTest, text) {
			if !tests[test] {
				t.Errorf("%s names %s, which does not exist", name, test)
			}
		}
	}
}

// readPages returns the project's files, and the text of each page by its path. The texts lack their fenced code.
func readPages(t *testing.T) (root fs.FS, pages map[string]string) {
	root = os.DirFS(testkit.Root(t))
	pages = map[string]string{}
	for _, pattern := range []string{
		"README.md", "CONTRIBUTING.md", "SECURITY.md", changelog, "docs/*.md", "docs/*/*.md",
		"examples/README.md", "examples/*/README.md", "findings/README.md",
	} {
		names, err := fs.Glob(root, pattern)
		testkit.NoError(t, err)
		if len(names) == 0 {
			t.Fatalf("no page matches %s", pattern)
		}
		for _, name := range names {
			text, err := fs.ReadFile(root, name)
			testkit.NoError(t, err)
			pages[name] = fencedBlock.ReplaceAllString(string(text), "")
		}
	}
	return root, pages
}

// link is the target of a link. Its file is given from the project's root.
type link struct{ file, anchor string }

func relativeLinks(page, text string) []link {
	var links []link
	for _, target := range captures(linkTarget, codeSpan.ReplaceAllString(text, "")) {
		file, anchor, _ := strings.Cut(target, "#")
		switch {
		case strings.Contains(file, ":"): // a URL
		case file == "":
			links = append(links, link{page, anchor})
		default:
			links = append(links, link{path.Join(path.Dir(page), file), anchor})
		}
	}
	return links
}

// anchors returns the anchors that GitHub derives from the headings of text.
func anchors(text string) []string {
	var all []string
	for _, title := range captures(heading, text) {
		words := notInAnchor.ReplaceAllString(strings.ToLower(title), "")
		all = append(all, strings.ReplaceAll(words, " ", "-"))
	}
	return all
}

// exists reports whether a file or folder matches pattern. Anything in a module that has been removed passes.
func exists(root fs.FS, pattern string) bool {
	for _, module := range []string{"bloom", "timeseries"} {
		if strings.HasPrefix(pattern+"/", "internal/module/"+module+"/") && !testkit.HasModule(module) {
			return true
		}
	}
	matches, _ := fs.Glob(root, pattern) // a malformed pattern matches nothing
	return len(matches) > 0
}

// captures returns the first group of each match.
func captures(pattern *regexp.Regexp, text string) []string {
	var groups []string
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		groups = append(groups, match[1])
	}
	return groups
}
