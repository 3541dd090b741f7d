local editor = require('editor')
local equal, contains = editor.equal, editor.contains

local function complete(lines)
  editor.write(lines)
  local items = editor.request('textDocument/completion')
  table.sort(items, function(one, other) return one.sortText < other.sortText end)
  return vim.tbl_map(function(item) return item.label end, items), items
end

local function offers(lines, label)
  local labels = complete(lines)
  assert(vim.list_contains(labels, label), vim.inspect(labels) .. ' lacks ' .. label)
end

editor.step('diagnostics', function()
  editor.write({ 'pet: {prefix: "é😀", ‸seperator: "-"}' })
  local found = editor.diagnostics()
  equal({ #found, found[1].code, found[1].col }, { 1, 'cue.eval', vim.api.nvim_win_get_cursor(0)[2] })
  contains(found[1].message, 'pet.seperator: field not allowed')
end)

editor.step('quick fix', function()
  vim.lsp.buf.code_action({ apply = true })
  editor.wait('the fix', function() return editor.lines()[1] == 'pet: {prefix: "é😀", separator: "-"}' end)
  equal(editor.diagnostics(), {})
end)

editor.step('completion', function()
  offers({ 'a: $random.#Resource.‸', 'b: 1' }, 'random_integer')
  offers({ 'a: pet.‸', 'b: 1' }, 'id')
  offers({ 'pet: {', '\t$‸' }, '$lifecycle')
  local labels, items = complete({ 'a: $random.#Resource.random_integer & {', '\t‸', '}' })
  equal({ labels[1], labels[2] }, { 'max', 'min' })
  contains(items[1].detail, 'required')
end)

editor.step('hover', function()
  editor.write({ 'pet: ‸prefix: "a" + "b"' })
  editor.diagnostics()
  local text = editor.request('textDocument/hover').contents.value
  contains(text, 'string')
  contains(text, '"ab"')
  editor.write({ 'name: pet.‸id' })
  editor.diagnostics()
  contains(editor.request('textDocument/hover').contents.value, 'known after apply')
end)

editor.step('definition', function()
  editor.write({ 'name: ‸pet.id' })
  vim.lsp.buf.definition()
  editor.wait('the jump', function() return vim.startswith(vim.api.nvim_get_current_line(), 'pet: $random') end)
end)

editor.step('references', function()
  editor.write({ 'a: ‸pet.id', 'b: "\\(pet.id)"' })
  equal(#editor.request('textDocument/references', { context = { includeDeclaration = true } }), 3)
  equal(#editor.request('textDocument/references', { context = { includeDeclaration = false } }), 2)
end)

editor.step('symbols', function()
  local function names(symbols) return vim.tbl_map(function(symbol) return symbol.name end, symbols) end
  equal(names(editor.request('textDocument/documentSymbol')), { '$local', '$random', 'pet', 'a', 'b' })
  equal(names(editor.request('workspace/symbol', { query = 'PT' })), { 'pet' })
end)

editor.step('formatting', function()
  editor.write({ '', 'a: {', '  b:   1', '}' })
  vim.lsp.buf.format({ timeout_ms = 120000 })
  equal(editor.lines(), { '', 'a: {', '\tb: 1', '}' })
end)

editor.step('rename', function()
  editor.write({ 'a: $random.#Resource.random_pet & {length: 1}', 'name: ‸a.id' })
  for _, name in ipairs({ 'b', 'c' }) do
    vim.lsp.buf.rename(name)
    editor.wait('the rename', function() return editor.lines()[2] == 'name: ' .. name .. '.id' end)
  end
  equal(editor.lines()[1], 'c: $random.#Resource.random_pet & {$from: ["b", "a"], length: 1}')
  equal(editor.diagnostics(), {})
end)
