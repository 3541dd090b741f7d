-- Opens main.cue, waits for the language server, and offers what the scripts have in common.
local editor = {}

local TIMEOUT = 120000

function editor.wait(what, condition)
  assert(vim.wait(TIMEOUT, condition, 10), 'timed out waiting for ' .. what)
end

vim.cmd('filetype on')
vim.cmd.edit('main.cue')
editor.wait('the server', function() return #vim.lsp.get_clients({ bufnr = 0 }) == 1 end)
editor.client = vim.lsp.get_clients({ bufnr = 0 })[1]

local checked_version
editor.client.handlers['textDocument/publishDiagnostics'] = function(error, params, context)
  vim.lsp.diagnostic.on_publish_diagnostics(error, params, context)
  if params.uri == vim.uri_from_bufnr(0) then checked_version = params.version end
end

local head = vim.api.nvim_buf_line_count(0)

function editor.equal(actual, expected)
  assert(vim.deep_equal(actual, expected), vim.inspect(actual) .. ' is not ' .. vim.inspect(expected))
end

function editor.contains(text, part)
  assert(text:find(part, 1, true), vim.inspect(text) .. ' does not contain ' .. part)
end

-- The lines after those that the file had at first.
function editor.lines()
  return vim.api.nvim_buf_get_lines(0, head, -1, true)
end

-- Replaces those lines, and puts the cursor where they have a ‸.
function editor.write(lines)
  vim.o.virtualedit = 'onemore'
  vim.api.nvim_buf_set_lines(0, head, -1, true, vim.tbl_map(function(line) return (line:gsub('‸', '')) end, lines))
  for index, line in ipairs(lines) do
    local column = line:find('‸', 1, true)
    if column then vim.api.nvim_win_set_cursor(0, { head + index, column - 1 }) end
  end
end

-- Waits for the diagnostics of the present text.
function editor.diagnostics()
  editor.wait('diagnostics', function() return checked_version == vim.lsp.util.buf_versions[vim.api.nvim_get_current_buf()] end)
  return vim.diagnostic.get(0)
end

-- Sends a request about the position of the cursor.
function editor.request(method, more)
  local params = vim.tbl_extend('force', vim.lsp.util.make_position_params(0, editor.client.offset_encoding), more or {})
  local response = assert(editor.client:request_sync(method, params, TIMEOUT, vim.api.nvim_get_current_buf()))
  assert(not response.err, vim.inspect(response.err))
  return response.result
end

function editor.step(name, run)
  run()
  io.stderr:write('ok: ' .. name .. '\n')
end

return editor
