troupe_typescript_test(test_typescript_browser_users browser/users.test.ts)
troupe_typescript_test(test_typescript_react react/pushed.test.ts react/rows.test.ts react/store.test.ts)
troupe_test_options(test_typescript_react COST 50)
